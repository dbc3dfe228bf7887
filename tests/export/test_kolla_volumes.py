"""Cinder backends in the layout kolla-native."""

import re

import pytest
import yaml
from tests.export.deployments import write
from tests.export.kolla_folder import VAULT
from tests.export.manifests import ceph_key, export, nfs, rbd, secret

VARIABLES = "globals.d/moorage-cinder.yml"
SECTIONS = "config/cinder/cinder-volume.conf"
KEYRING = "config/cinder/cinder-volume/ceph.client.cinder.keyring"
NO_CEPH = {"globals.yml": {"enable_cinder": True}}
WITH_CEPH = {
    "globals.yml": {"enable_cinder": True, "cinder_backend_ceph": "yes"},
    "config/cinder/ceph.conf": "[global]\nmon_host = 192.0.2.1\n",
    KEYRING: f"[client.cinder]\n\tkey = {ceph_key()}\n",
}
INVENTORY = {"multinode": "[storage]\nnode1\n"}
NO_BACKEND = [secret("unused", key="value")]


@pytest.fixture
def run(tmp_path):
    def run(documents, files=None, *arguments):
        write(tmp_path / "out", files or {})
        return export(tmp_path, documents, "kolla-native", *arguments)

    return run


def reasons(result):
    return [conflict["reason"] for conflict in result.report["conflicts"]]


def steps(result):
    return "\n".join(result.report["steps"])


@pytest.mark.parametrize("cloud", [NO_CEPH, WITH_CEPH], ids=["first", "further"])
def test_second_export_is_clean(run, cloud):
    documents = [*rbd(), *nfs()]
    first = run(documents, cloud | INVENTORY).files
    second = run(documents)

    assert second.files == first
    assert all("kolla-ansible reconfigure" in step for step in second.report["steps"])
    assert second.process.stderr == ""


def test_removal_needs_consent_and_keeps_the_operators_files(run):
    out = run(rbd(), WITH_CEPH).out
    assert reasons(run(NO_BACKEND)) == ["BackendRemoved"]
    assert (out / VARIABLES).exists()

    removed = run(NO_BACKEND, {}, "--accept", "BackendRemoved")
    assert "cinder" in steps(removed)
    assert not (out / VARIABLES).exists()
    assert all((out / name).exists() for name in WITH_CEPH)


def test_only_a_new_location_is_a_conflict(run):
    run(rbd(), NO_CEPH)
    assert ceph_key(b"n").encode() in run(rbd(key=ceph_key(b"n"))).files[KEYRING]
    assert reasons(run(rbd(pool="other"))) == ["BackendReplaced"]


@pytest.mark.parametrize(
    ("documents", "reason"),
    [
        (rbd("rbd-1"), "BackendReplaced"),
        (rbd(key=ceph_key(b"n")), "KeyringReplaced"),
        (rbd(monitors=["192.0.2.7"]), "CephClusterDiffers"),
    ],
)
def test_conflict_with_the_operators_backend(run, documents, reason):
    assert reasons(run(documents, WITH_CEPH)) == [reason]

    out = run(documents, {}, "--accept", reason).out
    assert all((out / name).read_text() == WITH_CEPH[name] for name in (KEYRING, "config/cinder/ceph.conf"))


def test_operators_list_is_not_overridden(run):
    variables = WITH_CEPH["globals.yml"] | {"cinder_ceph_backends": [{"name": "own"}]}
    result = run(rbd(), WITH_CEPH | {"globals.yml": variables})
    assert not result.yaml(VARIABLES).keys() & variables.keys()

    variables["cinder_ceph_backends"] += yaml.safe_load(re.search(r"`(- .*)`", steps(result))[1])
    assert len(run(rbd(), {"globals.yml": variables}).report["steps"]) == 1
    assert "cinder_ceph_backends[1]" in steps(run(NO_BACKEND, {}, "--accept", "BackendRemoved"))


@pytest.mark.parametrize("switch", ["no", "{{ lookup('env', 'CEPH') }}", None])
def test_unusable_ceph_switch_is_refused(run, switch):
    result = run(rbd(), WITH_CEPH | {"globals.yml": {"cinder_backend_ceph": switch}})
    assert "cinder_backend_ceph" in result.refused["fast"]


def test_key_stays_a_template(run):
    first = run(rbd(), NO_CEPH | {"passwords.yml": {"ceph_key": ceph_key()}}).files
    assert b"key = {{ ceph_key }}" in first[KEYRING]
    assert ceph_key().encode() not in b"".join(first.values())
    assert run(rbd(), {"passwords.yml": VAULT}).files == first


def test_encrypted_keyring_is_kept_and_reported(run):
    result = run(rbd(), WITH_CEPH | {KEYRING: VAULT})
    assert not any(name.endswith(KEYRING) for name in result.files)
    assert KEYRING in result.process.stderr


def test_libvirt_secret_keeps_its_user(run):
    assert "virsh" not in steps(run(rbd(user="first"), NO_CEPH))

    glance = {"globals.d/glance.yml": {"glance_backend_ceph": True}}
    result = run([*rbd("archive", user="second"), *rbd(user="first")], glance)
    assert result.yaml(VARIABLES)["ceph_cinder_user"] == "first"
    assert result.yaml(VARIABLES)["cinder_backup_ceph_backend"]["user"] == "first"
    assert "libvirt secret for archive" in steps(result)


def test_released_layout_names_the_right_libvirt_secret(tmp_path):
    write(tmp_path / "current", NO_CEPH)
    assert "ceph fsid" not in steps(export(tmp_path, rbd(), "kolla-ansible", "--current", "current"))
    assert re.search("cinder_rbd_secret_uuid.*ceph fsid", steps(export(tmp_path, rbd(), "kolla-ansible")))


def test_operators_options_include_ours(run):
    own = "[DEFAULT]\nown = kept\n"
    line = re.search(r"`(\{%.*)`", steps(run(rbd(), NO_CEPH | INVENTORY | {SECTIONS: own})))[1]
    result = run(rbd(), {SECTIONS: f"{own}{line}\n"})

    assert not any(name.endswith(SECTIONS) for name in result.files)
    assert (len(result.report["steps"]), result.process.stderr) == (1, "")


def test_other_custom_folder_is_a_conflict(run, tmp_path):
    result = run(rbd(), {"globals.yml": {"node_custom_config": str(tmp_path / "elsewhere")}})
    assert reasons(result) == ["SettingIncompatible"]


def test_edited_variables_are_kept(run):
    edited = run(rbd(), NO_CEPH).files[VARIABLES].decode() + "own: kept\n"
    result = run(rbd(), {VARIABLES: edited})

    assert (result.out / VARIABLES).read_text() == edited
    assert reasons(run(NO_BACKEND)) == ["BackendRemoved"]


def test_monitors_in_a_template_are_no_other_cluster(run):
    loop = "[global]\nmon host = {% for host in groups.ceph %}{{ host }},{% endfor %}\n"

    assert reasons(run(rbd(), WITH_CEPH | {"config/cinder/ceph.conf": loop})) == []


@pytest.mark.parametrize("layout", ["plain", "kolla-ansible", "openstack-ansible", "openstack-helm", "rhoso"])
def test_no_step_stores_two_keys_in_one_libvirt_secret(tmp_path, layout):
    documents = [*rbd("hdd", user="hdd"), *rbd("ssd", user="ssd", pool="ssd")]

    result = export(tmp_path, documents, layout, "--accept", "LibvirtSecretShared")

    assert reasons(result) == ["LibvirtSecretShared"]
    assert re.findall(r"with the key of client\.(\w+)", steps(result)) == ["hdd"]


def test_new_backend_cannot_take_the_secret_of_an_earlier_one(run):
    earlier = [*rbd(), *rbd("ssd", user="ssd", pool="ssd")]
    assert reasons(run(earlier, WITH_CEPH)) == []

    assert reasons(run([*earlier, *rbd("archive", user="archive", pool="archive")])) == ["LibvirtSecretShared"]


def test_inherited_data_pool_stops_only_a_new_backend(run):
    name = "config/cinder/ceph.conf"
    cloud = WITH_CEPH | {name: WITH_CEPH[name] + "[client.cinder]\nrbd default data pool = hdd-data\n"}
    assert reasons(run(rbd(), cloud)) == ["DataPoolInherited"]

    run(rbd(), {}, "--accept", "DataPoolInherited")
    again = run(rbd())
    assert reasons(again) == []
    assert "hdd-data" in again.process.stderr


@pytest.mark.parametrize("fields", [{"clusterName": "ssd"}, {"user": "ssd"}, {"pool": "hdd-data"}])
def test_data_pool_that_does_not_apply_is_no_conflict(run, fields):
    name = "config/cinder/ceph.conf"
    cloud = WITH_CEPH | {name: WITH_CEPH[name] + "[client.cinder]\nrbd default data pool = hdd-data\n"}

    assert reasons(run(rbd(**fields), cloud)) == []
