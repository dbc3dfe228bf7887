"""One shared deployment per worker. Each test must restore its state."""

from collections.abc import AsyncIterator, Iterator

import pytest
from tests.e2e.cloud import Cloud
from tests.e2e.federation.machine import FederatedMachine, client
from tests.e2e.federation.standalone import StandaloneKeystone, standalone_keystone
from tests.fakes.idp import SamlFault


@pytest.fixture(scope="session")
def _standalone(tmp_path_factory: pytest.TempPathFactory) -> Iterator[StandaloneKeystone]:
    with standalone_keystone(tmp_path_factory.mktemp("standalone")) as served:
        yield served


@pytest.fixture
def env(_standalone: StandaloneKeystone) -> Iterator[StandaloneKeystone]:
    """The shared deployment. Faults injected into its providers are reset after each test."""
    yield _standalone
    for realm in _standalone.idp.realms.values():
        realm.fault, realm.down, realm.lifetime = SamlFault.NONE, False, 300.0
        realm.clock_skew = 0
        realm.revoked.clear()
        realm.answers.set()


@pytest.fixture
async def api(machine: FederatedMachine) -> AsyncIterator[Cloud]:
    """An API client for the test module's `machine` fixture."""
    async with client(machine) as opened:
        yield opened
