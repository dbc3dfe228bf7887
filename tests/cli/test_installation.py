"""`moorage version` and `moorage doctor --installation`."""

import json
import socket
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
import yaml
from tests.cli.harness import call, kubeconfig_for, up
from tests.examples import SHIPPED

from moorage import __version__
from moorage.app import starters
from moorage.app.diagnostics.namespaces import check_namespaces
from moorage.app.diagnostics.operator_version import running_operator
from moorage.app.machine.run import install
from moorage.core.errors import ExternalError
from moorage.core.meta import Key
from moorage.keystone import SYSTEM
from moorage.kube.resources import CRDS, LEASES, NAMESPACES, PVCS
from moorage.runtime.lease import Election
from moorage.runtime.pruning import KEPT_NAMESPACE, SYNC_OPTIONS

pytestmark = pytest.mark.slow
LEASE = Key("moorage-system", "moorage")


def failures(moorage, kubeconfig):
    done = moorage("doctor", "--kubeconfig", kubeconfig, "-o", "json")
    assert done.returncode == 1, done.stderr
    return {check["name"]: check["detail"] for check in json.loads(done.stdout)["checks"] if not check["ok"]}


def test_running_and_stopped_machine(moorage, tmp_path):
    kubeconfig = tmp_path / "data/kubeconfig"
    with up(tmp_path / "data"):
        done = moorage("doctor", "--installation", "--kubeconfig", kubeconfig)
        assert done.returncode == 0, done.stdout
        assert "responds" in done.stdout
        assert f"operator: {__version__}\n" in moorage("version", "--kubeconfig", kubeconfig).stdout

    assert "not running" in failures(moorage, kubeconfig)["API server"]


def test_broken_installation(moorage, served):
    assert "none are installed" in failures(moorage, served.kubeconfig)["CRDs"]

    outdated = json.loads(json.dumps(SYSTEM.kinds[1].crd()))
    outdated["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["description"] = "older"
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        call(served, lambda client: install(client, {"url": f"https://127.0.0.1:{closed.getsockname()[1]}"}))
        call(served, lambda client: client.apply(CRDS, outdated))
        failed = failures(moorage, served.kubeconfig)

    assert failed["CRDs"].endswith(": KeystoneIdentityBackend")
    assert "failed calling webhook" in failed["webhook"]


def test_cluster_version_is_that_of_the_leader(served):
    async def work(client):
        client.raw = AsyncMock(return_value={"gitVersion": "v1.36.3"})
        await client.apply(NAMESPACES, {"metadata": {"name": LEASE.namespace}})
        assert await running_operator(client) is None

        await Election(client, LEASE, "new").attempt()
        assert await running_operator(client) == __version__

        await client.patch(LEASES, LEASE, {"spec": {"holderIdentity": "rolled-back"}})
        assert await running_operator(client) == "unknown"

        await client.patch(LEASES, LEASE, {"spec": {"renewTime": "2020-01-01T00:00:00.000000Z"}})
        assert await running_operator(client) is None

    call(served, work)


def test_version_needs_no_server(moorage, tmp_path):
    offline = moorage("version", "--client").stdout

    with socket.create_server(("127.0.0.1", 0)) as silent:
        for kubeconfig in ("absent", kubeconfig_for(silent, tmp_path)):
            done = moorage("version", "--kubeconfig", kubeconfig)
            assert (done.returncode, done.stdout, done.stderr) == (0, offline, "")


ARGO = {"argocd.argoproj.io/tracking-id": "cloud:/Namespace:/openstack"}
FLUX = {"kustomize.toolkit.fluxcd.io/name": "cloud"}


@pytest.mark.parametrize(
    ("name", "labels", "annotations", "is_prunable"),
    [
        ("by-hand", {}, {}, False),
        ("argo", {}, ARGO, True),
        ("argo-label", {"app.kubernetes.io/instance": "cloud"}, {}, True),
        ("argo-deletes", {}, ARGO | {SYNC_OPTIONS: "Prune=false"}, True),
        ("argo-confirms", {}, ARGO | {SYNC_OPTIONS: "Prune=confirm, Delete=confirm"}, False),
        ("argo-keeps", {}, ARGO | KEPT_NAMESPACE, False),
        ("flux", FLUX, {SYNC_OPTIONS: KEPT_NAMESPACE[SYNC_OPTIONS]}, True),
        ("flux-label", FLUX | {"kustomize.toolkit.fluxcd.io/prune": "disabled"}, {}, False),
        ("flux-keeps", FLUX, KEPT_NAMESPACE, False),
    ],
)
def test_prunable_namespace_fails_once_it_has_data(served, name, labels, annotations, is_prunable):
    owner = {"app.kubernetes.io/name": "keystone", "app.kubernetes.io/instance": "deleted"}
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}

    async def named_in_failure(client):
        try:
            await check_namespaces(client)
        except ExternalError as error:
            return name in error.what.replace(",", "").split()
        return False

    async def work(client):
        await client.create(NAMESPACES, {"metadata": {"name": name, "labels": labels, "annotations": annotations}})
        assert not await named_in_failure(client)

        await client.create(PVCS, {"metadata": {"name": "data", "namespace": name, "labels": owner}, "spec": spec})
        assert await named_in_failure(client) is is_prunable

    call(served, work)


def test_namespaces_of_starters_and_examples_are_never_pruned():
    files = [*Path(starters.__file__).parent.glob("*.in"), *SHIPPED.glob("*/*.yaml")]
    documents = [text for file in files for text in file.read_text().split("\n---\n") if "\nkind: Namespace" in text]

    assert len(documents) > 3
    for text in documents:
        assert yaml.safe_load(text)["metadata"]["annotations"] == KEPT_NAMESPACE
