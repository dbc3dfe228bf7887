"""The rendered files and pods of a backend, and cephx keys."""

import base64

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.cinder.harness import AES256_KEY, KEY, example
from tests.keystone.folders import CASES, cases, compare, plain, text

from moorage.app.offline.projected import concealed
from moorage.cinder import SYSTEM, ceph
from moorage.cinder.backend.render import render_files
from moorage.cinder.offline import render
from moorage.cinder.types.backend import KIND
from moorage.core.secret import SecretText
from moorage.core.secret_data import SecretFault
from moorage.render.bundle import Bundle
from moorage.runtime.manifests.offline import lint


@pytest.mark.parametrize("folder", cases(CASES / "cinder-backend" / "render"))
def test_rendered_files(folder, update_cases):
    case = plain(folder / "given.yaml")
    backend = KIND.parse(
        {"metadata": {"name": case["name"]}, "spec": {"cinderRef": {"name": "cinder"}, **case["spec"]}}
    )
    found = render_files(backend, SecretText(KEY))
    files = (
        {name: data.decode() for name, data in found.data.items()}
        if isinstance(found, Bundle)
        else {"skipped": found.cause + "\n"}
    )
    compare(folder, files, update=update_cases)


def rendered_example():
    documents = [
        item
        for path in ("cinder/10-secrets", "cinder/40-cinder", "cinder-backends/nfs", "cinder-backends/rbd")
        for item in example(f"{path}.yaml")
    ]
    metadata = {"name": "ceph-client-cinder", "namespace": "openstack"}
    documents.append({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"userKey": KEY}})
    found = lint([("", 0, item) for item in documents], (), SYSTEM.admissions)
    return render(found.admitted, found.others)


def pod_of(name):
    [deployment] = [
        item for item in rendered_example().children if (item["kind"], item["metadata"]["name"]) == ("Deployment", name)
    ]
    assert (deployment["spec"]["replicas"], deployment["spec"]["strategy"]) == (1, {"type": "Recreate"})
    return deployment["spec"]["template"]["spec"]


def test_the_example_renders_its_configuration_without_secrets(update_cases):
    found = rendered_example()
    assert found.skipped == ()
    config = found.files["openstack", "cinder-config", "cinder.conf"].decode()
    compare(CASES / "cinder-service" / "render" / "example", {"cinder.conf": config}, update=update_cases)
    public = text([item for item in found.children if item["kind"] != "Secret"])
    assert "change-me" not in public
    assert KEY not in public
    assert not [name for name, data in found.files.items() if KEY in concealed(data.decode(), name[-1])]


def test_only_the_mount_sidecar_is_privileged_and_a_leftover_mount_cannot_be_emptied():
    pod = pod_of("cinder-volume-nfs-a")
    containers = {item["name"]: item for item in (*pod["initContainers"], *pod["containers"])}
    assert list(containers) == ["database", "mount", "monitor", "cinder-volume"]
    assert [name for name, item in containers.items() if item["securityContext"].get("privileged")] == ["mount"]
    propagation = {
        name: mount["mountPropagation"]
        for name, item in containers.items()
        for mount in item.get("volumeMounts", ())
        if mount["name"] == "mounts"
    }
    assert propagation == {"mount": "Bidirectional", "monitor": "HostToContainer", "cinder-volume": "HostToContainer"}
    assert next(item for item in pod["volumes"] if item["name"] == "mounts")["emptyDir"] == {"medium": "Memory"}


def test_an_rbd_pod_is_unprivileged_and_finds_its_files_where_ceph_looks():
    pod = pod_of("cinder-volume-rbd-a")
    assert "privileged" not in text(pod)
    mounts = {item["name"]: item["mountPath"] for item in pod["containers"][0]["volumeMounts"]}
    files = {
        f"{mounts[volume['name']]}/{item['path']}": item["key"]
        for volume in pod["volumes"]
        for item in volume.get("secret", {}).get("items", ())
    }
    assert files == {
        "/etc/cinder/backends.conf.d/backend.conf": "backend.conf",
        "/etc/cinder/volume.conf.d/volume.conf": "volume.conf",
        "/etc/ceph/ceph.conf": "ceph.conf",
        "/etc/ceph/ceph.client.cinder.keyring": "keyring",
    }


def read(value):
    return ceph.read_key({"data": {"userKey": base64.b64encode(value).decode()}}, "key")


@pytest.mark.case("B47")
@pytest.mark.parametrize("key", [KEY, AES256_KEY])
def test_both_key_types_are_accepted_and_trimmed(key):
    assert read(f" {key}\r\n".encode()) == SecretText(key)


@pytest.mark.case("B47")
@pytest.mark.parametrize(
    ("value", "hint"),
    [
        (f"[client.cinder]\n\tkey = {KEY}\n", "keyring"),
        (base64.b64encode(f"{KEY}\n".encode()).decode(), "encoded twice"),
        (f'"{KEY}"', "quotes"),
        (KEY[:-4], "base64 expected"),
        ("bm90YWtleQ==", "base64 expected"),
        (f"{KEY[:20]}\n{KEY[20:]}", "base64 expected"),
    ],
)
def test_a_bad_key_is_described_without_printing_it(value, hint):
    fault = read(value.encode())
    assert isinstance(fault, SecretFault)
    assert hint in str(fault)
    assert KEY[4:16] not in str(fault)


@given(st.binary(max_size=60).map(base64.b64encode) | st.binary(max_size=80))
def test_any_value_is_a_fault_or_one_line_of_base64(value):
    found = read(value)
    assert isinstance(found, SecretFault) or base64.b64decode(found.reveal(), validate=True)
