"""The client lifecycle with `moorage run` on a real kube-apiserver, using only the RBAC rules of `moorage crds`."""

from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from tests.real.kubernetes import kubernetes

from .cluster_operator import operator
from .deployment import RESYNC, connect, pocketid
from .stages import Open, Restart, full_lifecycle, namespace_deletion

pytestmark = [pytest.mark.conformance, pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]


@dataclass(frozen=True)
class Cluster:
    """Functions to connect to the deployment and to restart its operator."""

    open: Open
    restart: Restart


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A real API server with its namespace controller, an operator, a Pocket-ID."""
    folder = tmp_path_factory.mktemp("pocketid-kubernetes")
    with pytest.MonkeyPatch.context() as patched:
        for name, value in RESYNC.items():
            patched.setenv(name, value)
        with pocketid(folder / "pocketid") as url, kubernetes(folder / "api") as api, operator(api, folder) as run:
            yield Cluster(lambda: connect(api.kubeconfig, url), run.restart)


@pytest.mark.case("P5", "P6", "B68")
async def test_client_lifecycle_survives_operator_kills(cluster: Cluster) -> None:
    await full_lifecycle(cluster.open, cluster.restart)


@pytest.mark.case("B80")
async def test_namespace_deletion_cleans_up_pocketid(cluster: Cluster) -> None:
    await namespace_deletion(cluster.open, cluster.restart)
