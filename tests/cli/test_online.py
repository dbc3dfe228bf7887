"""status, tree, wait, diff and support-bundle against an API server without controllers."""

import asyncio
import json
import tarfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import yaml
from tests.cli.conftest import EXAMPLE, Run
from tests.cli.harness import BACKEND, BACKENDS, SECRET, acknowledging, add_pod, call, condition, declare
from tests.real.embedded import Embedded

from moorage.core.meta import JsonObject, Key
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.runtime.manifests import files as manifest_files

NOT_READY = [
    condition("DomainReady", "False", "AdminSecretUnavailable", "admin Secret keystone-admin does not exist"),
    condition("Ready", "False", "NotAllReady", "DomainReady: AdminSecretUnavailable"),
]
READY = [condition("DomainReady", "True", "DomainProvisioned"), condition("Ready", "True", "AllReady")]


@pytest.mark.slow
def test_status_shows_the_first_cause_and_exits_1(moorage: Run, served: Embedded) -> None:
    declare(served, NOT_READY)
    done = moorage("status", "-n", "openstack", "-o", "json", "--kubeconfig", served.kubeconfig)
    found = {item["name"]: item for item in json.loads(done.stdout)}
    assert done.returncode == 1
    assert found["planetexpress"]["reason"] == "AdminSecretUnavailable"
    assert found["planetexpress"]["message"] == "admin Secret keystone-admin does not exist"
    assert found["keystone"]["reason"] == "NotReconciled"
    line = moorage("status", "-A", "--kubeconfig", served.kubeconfig).stdout.splitlines()[-1]
    assert line.split()[:4] == ["KeystoneIdentityBackend", "openstack", "planetexpress", "no"]


def test_status_warns_when_the_operator_has_stopped_renewing_its_lease(moorage, served):
    async def renew_lease(ago):
        renewed = (datetime.now(UTC) - ago).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        metadata = {"name": "moorage", "namespace": "moorage-system"}
        namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "moorage-system"}}
        lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata}
        async with Client(load_kubeconfig(served.kubeconfig)) as client:
            await client.apply(resources.NAMESPACES, namespace)
            await client.apply(resources.LEASES, lease | {"spec": {"renewTime": renewed}})

    def status():
        return moorage("status", "-A", "-o", "json", "--kubeconfig", served.kubeconfig)

    declare(served, READY)
    absent = status()
    asyncio.run(renew_lease(timedelta(minutes=10)))
    stale = status()
    asyncio.run(renew_lease(timedelta()))

    assert ["Lease" in done.stderr for done in (absent, stale, status())] == [False, True, False]
    assert (stale.returncode, stale.stdout) == (absent.returncode, absent.stdout)


def test_status_distinguishes_an_empty_namespace_from_a_missing_one(moorage: Run, served: Embedded) -> None:
    declare(served, READY)
    done = moorage("status", "-n", "default", "--kubeconfig", served.kubeconfig)
    assert (done.returncode, done.stdout) == (
        0,
        "nothing is declared in namespace default; other namespaces have 2: -A shows all\n",
    )
    done = moorage("status", "-n", "nope", "--kubeconfig", served.kubeconfig)
    assert done.returncode == 2
    assert "error: namespace nope: does not exist\n" in done.stderr


def test_tree_shows_conditions_and_events(moorage: Run, served: Embedded) -> None:
    declare(served, NOT_READY)
    text = moorage(
        "tree", "KeystoneIdentityBackend", "planetexpress", "-n", "openstack", "--kubeconfig", served.kubeconfig
    )
    assert "- DomainReady: AdminSecretUnavailable" in text.stdout
    assert "Warning  AdminSecretUnavailable" in text.stdout
    gone = moorage("tree", "Keystone", "none", "-n", "openstack", "--kubeconfig", served.kubeconfig)
    assert gone.returncode == 1
    assert "Keystone openstack/none: does not exist\nName another namespace with -n" in gone.stderr


@pytest.fixture
def operator(served):
    declare(served, READY)
    with acknowledging(served, BACKENDS):
        yield


@pytest.mark.usefixtures("operator")
@pytest.mark.parametrize(
    ("probe", "shown"),
    [
        (("DirectoryReachable", "False", "AddressUnreachable"), True),
        (("DirectoryReachable", "Unknown", "ProbePending"), True),
        (("ServiceUp", "False", "PodFailing"), True),
        (("ExtraConfigHealthy", "False", "UnknownOption"), True),
        (("DirectoryReachable", "True", "DirectoryAnswers"), False),
    ],
)
def test_wait_prints_an_unmet_probe_beside_ready(moorage: Run, served: Embedded, probe: tuple, shown: bool) -> None:
    declare(served, [*READY, condition(*probe, "the cause")])
    done = moorage("wait", "KeystoneIdentityBackend", "planetexpress", "-nopenstack", "--kubeconfig", served.kubeconfig)
    detail = ", but {}={} ({}): the cause".format(*probe) if shown else ""
    assert (done.returncode, done.stdout) == (0, f"openstack/planetexpress: Ready{detail}\n")


def test_wait_ignores_a_status_that_may_predate_a_secret(moorage, served):
    declare(served, READY)
    wait = ("wait", "KeystoneIdentityBackend/planetexpress", "-nopenstack", "--kubeconfig", served.kubeconfig)
    with acknowledging(served, BACKENDS, conditions=NOT_READY):
        assert moorage(*wait, "--timeout=1s").returncode == 1


@pytest.mark.slow
@pytest.mark.usefixtures("operator")
def test_wait_returns_when_ready_and_names_the_cause_on_timeout(moorage: Run, served: Embedded) -> None:
    where = ("-n", "openstack", "--kubeconfig", served.kubeconfig)
    declare(served, READY)
    assert moorage("wait", "keystoneidentitybackends", "planetexpress", *where).returncode == 0
    declare(served, NOT_READY)
    done = moorage("wait", "KeystoneIdentityBackend", "planetexpress", "--timeout", "3s", *where)
    assert done.returncode == 1
    assert "waiting for Ready: AdminSecretUnavailable" in done.stderr
    assert moorage("wait", "Keystone", "x", "--timeout", "soon", *where).returncode == 2


@pytest.mark.slow
@pytest.mark.case("P2")
def test_diff_shows_changes_and_digests_instead_of_secrets(moorage: Run, served: Embedded, tmp_path: Path) -> None:
    declare(served, READY)
    same = moorage("diff", EXAMPLE, "--kubeconfig", served.kubeconfig)
    assert (same.returncode, same.stdout) == (0, "")
    objects = [item.object for item in manifest_files.read([str(EXAMPLE)])]
    objects[2]["stringData"]["password"] = "better-news"
    objects[4]["spec"]["ldap"]["suffix"] = "dc=other"
    (tmp_path / "new.yaml").write_text(yaml.safe_dump_all(objects))
    done = moorage("diff", "new.yaml", "--kubeconfig", served.kubeconfig)
    assert done.returncode == 1
    assert "+    suffix: dc=other" in done.stdout
    assert "+suffix = dc=other" in done.stdout
    assert "+  password: <digest " in done.stdout
    assert "+password = <digest " in done.stdout
    assert SECRET not in done.stdout
    assert "better-news" not in done.stdout
    assert moorage("diff", EXAMPLE, "--kubeconfig", served.kubeconfig).returncode == 0


def test_diff_names_the_refused_document_and_shows_the_others(moorage: Run, served: Embedded, tmp_path: Path) -> None:
    declare(served, READY)
    objects = [item.object for item in manifest_files.read([str(EXAMPLE)])]
    objects[2]["stringData"]["password"] = "better-news"
    objects[4]["spec"]["ldap"]["url"] = "gopher://nowhere"
    (tmp_path / "new.yaml").write_text(yaml.safe_dump_all(objects))
    done = moorage("diff", "new.yaml", "--kubeconfig", served.kubeconfig)
    assert done.returncode == 3
    assert done.stderr.startswith("error: new.yaml: document 5: ")
    assert "spec.ldap.url" in done.stderr
    assert "+  password: <digest " in done.stdout


def test_diff_ignores_server_managed_metadata(moorage: Run, served: Embedded, tmp_path: Path) -> None:
    """`kubectl get -o yaml` includes resourceVersion and managedFields."""
    declare(served, READY)
    dump = asyncio.run(_dump(served))
    dump["metadata"]["resourceVersion"] = "1"
    (tmp_path / "dump.yaml").write_text(yaml.safe_dump(dump))
    done = moorage("diff", "dump.yaml", "--kubeconfig", served.kubeconfig)
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "note: no differences\n")


async def _dump(served: Embedded) -> JsonObject:
    async with Client(load_kubeconfig(served.kubeconfig)) as client:
        return await client.get(BACKENDS, BACKEND)


@pytest.mark.case("P2")
def test_support_bundle_has_statuses_and_events_but_no_secret(moorage: Run, served: Embedded, tmp_path: Path) -> None:
    declare(served, NOT_READY)
    done = moorage("support-bundle", "-A", "--out", "b.tar.gz", "--kubeconfig", served.kubeconfig)
    assert done.returncode == 0, done.stderr
    with tarfile.open(tmp_path / "b.tar.gz") as archive:
        files = {item.name: archive.extractfile(item).read().decode() for item in archive.getmembers()}  # type: ignore[union-attr]
    assert "moorage-support/versions.json" in files
    assert "AdminSecretUnavailable" in files["moorage-support/status.json"]
    assert "moorage-support/objects/secrets.json" not in files
    assert not [name for name, text in files.items() if SECRET in text or "change-me-please" in text]
    assert done.stderr == ""


def test_support_bundle_has_other_pods_only_by_name(moorage, served, tmp_path):
    declare(served, READY)
    backend = call(served, lambda client: client.get(BACKENDS, BACKEND))
    job = {"metadata": {"name": "billing", "namespace": "openstack"}}
    billing = call(served, lambda client: client.create(resources.CONFIG_MAPS, job))

    add_pod(served, backend, "child", {"main": "of a child"})
    add_pod(served, billing, "operator", {"main": "of the chart"}, labels={"app.kubernetes.io/name": "moorage"})
    similar = {"app.kubernetes.io/name": "keystone", "app.kubernetes.io/instance": "keystone"}
    add_pod(served, billing, "invoices", {"main": "customer@example.org"}, labels=similar)

    pod = call(served, lambda client: client.get(resources.PODS, Key("openstack", "invoices")))
    involved = {"kind": "Pod", "namespace": "openstack", "name": "invoices", "uid": pod["metadata"]["uid"]}
    event = job | {"involvedObject": involved, "message": "mounted payroll"}
    call(served, lambda client: client.create(resources.CORE_EVENTS, event))

    deleted = involved | {"apiVersion": BACKENDS.api_version, "kind": BACKENDS.kind, "name": "gone", "uid": "gone"}
    retained = {
        "metadata": {"name": "gone", "namespace": "openstack"},
        "involvedObject": deleted,
        "message": "password=",
    }
    call(served, lambda client: client.create(resources.CORE_EVENTS, retained))

    def bundled(*options):
        done = moorage("support-bundle", "-A", "-ojson", *options, "--kubeconfig", served.kubeconfig)
        with tarfile.open(tmp_path / "moorage-support.tar.gz") as archive:
            text = "".join(archive.extractfile(item).read().decode() for item in archive)

        marks = ("of a child", "of the chart", "password=", "invoices", "customer@example.org", "mounted payroll")
        return [mark for mark in marks if mark in text], json.loads(done.stdout)["leftOut"]

    found, left_out = bundled()
    assert found == ["of a child", "of the chart", "password="]
    assert (left_out["pods"], left_out["events"]) == (1, 1)

    found, left_out = bundled("--pod", "openstack/invoices")
    assert found[3:] == ["invoices", "customer@example.org", "mounted payroll"]
    assert "pods" not in left_out


def test_support_bundle_of_an_empty_namespace_warns(moorage: Run, served: Embedded) -> None:
    declare(served, NOT_READY)
    done = moorage("support-bundle", "-n", "default", "--out", "b.tar.gz", "--kubeconfig", served.kubeconfig)
    warning = "warning: nothing is declared in namespace default; other namespaces have 2: -A shows all\n"
    assert (done.returncode, done.stderr) == (0, warning)


def test_support_bundle_refuses_a_missing_output_folder(moorage: Run, served: Embedded) -> None:
    done = moorage("support-bundle", "--out", "nowhere/b.tar.gz", "--kubeconfig", served.kubeconfig)
    assert (done.returncode, done.stderr) == (
        2,
        "error: nowhere: is not a folder\nName a file in one that exists with --out\n",
    )
