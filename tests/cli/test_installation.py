"""`moorage version` and `moorage doctor --installation`."""

import json
import socket
from unittest.mock import AsyncMock

import pytest
from tests.cli.harness import call, kubeconfig_for, up

from moorage import __version__
from moorage.app.diagnostics.operator_version import running_operator
from moorage.app.machine.run import install
from moorage.core.meta import Key
from moorage.keystone import KINDS
from moorage.kube.resources import CRDS, LEASES, NAMESPACES
from moorage.runtime.lease import Election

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

    outdated = json.loads(json.dumps(KINDS[1].crd()))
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
