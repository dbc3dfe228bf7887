"""A namespace outside `adminNamespaces` can create APIs, but cannot adopt existing ones."""

import contextlib
import itertools
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.fakes.pocketid.model import Api, Permission

from moorage.core.meta import Key
from moorage.core.outcome import Done, Failed
from moorage.pocketid.api.controller import CONTROLLER
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.runtime.reconciler import Reconciler

from .apis import AUDIENCE, KIND, NAME, READ, only_api
from .harness import INSTANCE_NAMESPACE, NAMESPACE, Harness, ready_message, ready_status, tenant_harness


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with tenant_harness(tmp_path, CONTROLLER) as created:
        yield created


def add_api(env: Harness) -> Api:
    """Add an API that was created manually in Pocket-ID."""
    api = Api("Theirs", AUDIENCE, 0, [Permission("pay", "Pay", "")])
    env.fake.store.apis[api.id] = api
    return api


async def test_tenant_cannot_adopt_or_delete_an_existing_api(env: Harness) -> None:
    api = add_api(env)
    await env.create(KIND, NAME, resource=AUDIENCE + "/", permissions=[READ], cimdAccess=True)
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert ready_status(stored) == "False/NotPermitted"
    assert "add pocket-id to spec.adminNamespaces of PocketIDInstance identity/main" in ready_message(stored)
    assert stored is not None
    assert "apiID" not in stored["status"]
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert await env.stored(KIND, NAME) is None
    assert env.fake.journal.writes() == []
    assert (api.name, [item.key for item in api.permissions], api.cimd) == ("Theirs", ["pay"], False)


async def test_admin_namespace_can_adopt_an_existing_api(env: Harness) -> None:
    api = add_api(env)
    await env.client.patch(
        INSTANCE.resource, Key(INSTANCE_NAMESPACE, "main"), {"spec": {"adminNamespaces": [NAMESPACE]}}
    )
    await env.create(KIND, NAME, resource=AUDIENCE, permissions=[READ])
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
    assert (api.name, [item.key for item in api.permissions]) == (NAME, ["read"])


@pytest.mark.case("PIDX3")
async def test_lost_create_response_is_recovered_by_the_ownership_marker(env: Harness) -> None:
    env.fake.faults.add("drop_after", method="POST", path="apis")
    await env.create(KIND, NAME, resource=AUDIENCE)
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        assert isinstance(await reconciler(Key(NAMESPACE, NAME)), Failed)
        assert isinstance(await reconciler(Key(NAMESPACE, NAME)), Done)
    assert only_api(env).name == NAME


@pytest.mark.slow
async def test_tenant_api_recovers_from_every_crash_point(tmp_path: Path) -> None:
    counter = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh() -> AsyncIterator[Harness]:
        async with tenant_harness(tmp_path / str(next(counter)), CONTROLLER) as created:
            await created.create(KIND, NAME, resource=AUDIENCE, permissions=[READ])
            yield created

    async def drive(env: Harness, fence: Fence) -> None:
        async with env.context(fence) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, NAME))

    async def state(env: Harness) -> Any:
        stored = await env.stored(KIND, NAME)
        assert stored is not None
        return only_api(env).name, stored["status"]["apiID"] == only_api(env).id, ready_status(stored)

    assert await every_crash_point(fresh, drive, state) == 7
