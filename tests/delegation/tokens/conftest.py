"""One store for each test file, which every test finds in its first state."""

import time

import pytest
import pytest_asyncio
from tests.delegation.harness import configure
from tests.delegation.static_keystone import STATIC_CLOUD
from tests.delegation.tokens.world import ISSUER, World, client, grant

from moorage.delegation.bootstrap import create_store
from moorage.delegation.context import open_context
from moorage.delegation.store.opening import LIMITED_GRANTS_RESTORED_AT_KEY, RESTORED_AT_KEY

EDITED = ("client", "grant", "workload", "keyring", "revoked", RESTORED_AT_KEY, LIMITED_GRANTS_RESTORED_AT_KEY)
"""The prefixes of the keys that tests write. Reverting any other would look like a rollback of the store."""


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def context(tmp_path_factory):
    sections = {
        "delegation": {"audit_mode": "best_effort", "actor_labels": False},  # the tests of labels turn them on
        "workloads": {"max_roles": "member,reader"},
        "workload_issuer.ci": {"url": ISSUER, "jwks_uri": f"{ISSUER}/keys"},
    }
    config = configure(tmp_path_factory.mktemp("service"), STATIC_CLOUD.url, **sections)
    await create_store(config)

    async with open_context(config) as ctx:
        await ctx.keys.ensure("default")
        yield ctx


@pytest_asyncio.fixture(loop_scope="module")
async def world(context, time_machine):
    time_machine.move_to(int(time.time()), tick=False)
    before = {entry.key: entry.value async for entry in context.store.snapshot()}
    world = World(context)
    await world.change(client(), grant())

    yield world

    keys = [entry.key async for entry in context.store.snapshot() if entry.key.startswith(EDITED)]
    await world.write({key: before.get(key) for key in keys})


@pytest.fixture
def advance(time_machine):
    return time_machine.shift
