"""Each test module shares one `moorage up`, and each test gets its own API client."""

from collections.abc import AsyncIterator, Iterator

import pytest
from tests.e2e.cloud import Cloud, cloud
from tests.e2e.one_machine.machine import Machine, machine


@pytest.fixture(scope="module")
def moorage_up(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machine]:
    """`moorage up` and a directory, with nothing applied yet."""
    with machine(tmp_path_factory.mktemp("machine")) as running:
        yield running


@pytest.fixture
async def api(moorage_up: Machine) -> AsyncIterator[Cloud]:
    async with cloud(moorage_up.kubeconfig) as api:
        yield api
