"""Services with grants to workloads turned on, whose Keystone is in process."""

from contextlib import AsyncExitStack

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD
from tests.delegation.workloads.harness import CEILING, Issuer
from tests.delegation.workloads.members import SharedProjects, member


@pytest.fixture
def facts():
    return SharedProjects()


@pytest.fixture
async def restart(facts, tmp_path):
    """Stop the previous service, and start one on the same store with these sections."""
    async with AsyncExitStack() as stack:

        async def restart(**sections):
            await stack.aclose()
            sections = {"workloads": CEILING, **sections}
            return await stack.enter_async_context(
                running_service(STATIC_CLOUD, tmp_path / "service", facts=facts, **sections)
            )

        yield restart


@pytest.fixture
async def node(restart):
    return await restart()


@pytest.fixture
def cluster():
    return Issuer()


@pytest.fixture
def ada():
    return member("ada")
