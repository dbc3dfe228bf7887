import pytest
from tests.conformance.edits.server import Server
from tests.conformance.hooks import HookServer
from tests.conformance.play import Target
from tests.conformance.raw_client import Access
from tests.conformance.verdicts import with_admission
from tests.real.fixtures import real_kubernetes

__all__ = ["real_kubernetes"]


@pytest.fixture(scope="session")
def kube_apiserver(real_kubernetes):
    """The packaged kube-apiserver. Unlike the fixture `real`, it needs no build."""
    api = real_kubernetes
    with HookServer(api.folder) as hooks:
        yield Target("real", Access(api.url, api.trust, api.token), api.kubeconfig, hooks)


@pytest.fixture(
    scope="module",
    params=[
        pytest.param("kube_apiserver", marks=pytest.mark.conformance),
        pytest.param("ours", marks=pytest.mark.slow),
    ],
)
def server(request):
    with with_admission(request.getfixturevalue(request.param), Server) as installed:
        yield installed
