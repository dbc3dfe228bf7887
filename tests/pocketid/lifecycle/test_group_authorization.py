"""A namespace outside `adminNamespaces` can create groups, but cannot adopt existing ones."""

import contextlib
import itertools
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.fakes.pocketid.model import Group

from moorage.core.meta import Key
from moorage.core.outcome import Done, Failed
from moorage.kube.resources import SECRETS
from moorage.pocketid.lifecycle.client_factory import build_client, server_cache
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.usergroup.controller import CONTROLLER
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

from .groups import add_user
from .harness import INSTANCE_NAMESPACE, NAMESPACE, Harness, condition, ready_message, ready_status, tenant_harness

KIND, NAME = "UserGroup", "staff"


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with tenant_harness(tmp_path, CONTROLLER) as created:
        yield created


def add_group(env: Harness, *people: str) -> Group:
    """Add a group that was created manually in Pocket-ID."""
    group = Group(NAME, "Staff", 0, users=set(people))
    env.fake.store.groups[group.id] = group
    return group


async def test_only_an_admin_namespace_can_adopt_a_group(env: Harness) -> None:
    """A member added to it could use every client that is restricted to it."""
    someone = add_user(env, "eve")
    group = add_group(env, someone)
    await env.create(KIND, NAME, friendlyName="Ours", customClaims=[{"key": "a", "value": "b"}])
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert ready_status(stored) == "False/NotPermitted"
    assert "add pocket-id to spec.adminNamespaces of PocketIDInstance identity/main" in ready_message(stored)
    assert stored is not None
    assert "groupID" not in stored["status"]
    assert env.fake.journal.writes() == []
    await env.client.patch(
        INSTANCE.resource, Key(INSTANCE_NAMESPACE, "main"), {"spec": {"adminNamespaces": [NAMESPACE]}}
    )
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
    assert (group.friendly, group.users) == ("Ours", {someone})


async def test_tenant_cannot_adopt_an_empty_group(env: Harness) -> None:
    """A client may be restricted to a group that is kept empty until an emergency."""
    add_group(env)
    await env.create(KIND, NAME)
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "False/NotPermitted"


async def test_tenant_listing_another_namespaces_client_gets_a_warning(env: Harness) -> None:
    events: list[Event] = []
    await env.create(KIND, NAME, allowedOIDCClients=[{"name": "wiki", "namespace": INSTANCE_NAMESPACE}])
    await env.settle(NAME, events)
    assert ready_status(await env.stored(KIND, NAME)) == "False/ClientNotFound"
    (event,) = [event for event in events if event.reason == "NotPermitted"]
    assert "identity/wiki is in another namespace" in event.message


async def test_tenant_cannot_adopt_a_group_newer_than_its_resource(env: Harness) -> None:
    await env.client.patch(
        INSTANCE.resource,
        Key(INSTANCE_NAMESPACE, "main"),
        {"status": {"conditions": condition(up=False)}},
        subresource="status",
    )
    await env.create(KIND, NAME)
    await env.settle(NAME)
    add_group(env)
    await env.client.patch(
        INSTANCE.resource,
        Key(INSTANCE_NAMESPACE, "main"),
        {"status": {"conditions": condition()}},
        subresource="status",
    )
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "False/NotPermitted"
    assert env.fake.journal.writes() == []


async def test_tenant_cannot_adopt_a_group_missing_from_the_cached_list(env: Harness) -> None:
    await env.create(KIND, NAME)
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        instance = ctx.cache.get(INSTANCE.resource, Key(INSTANCE_NAMESPACE, "main"))
        await ctx.read(SECRETS, Key(INSTANCE_NAMESPACE, "api-key"))
        assert instance is not None
        groups, remote = server_cache(ctx, env.url).groups, build_client(ctx, instance)
        assert isinstance(remote, PocketID)
        groups.expire()
        await groups.get(remote.reader, no_groups, ctx.now(), 60)
        add_group(env)
        assert (await reconciler(Key(NAMESPACE, NAME))).reason == "NotPermitted"
    (group,) = env.fake.store.groups.values()
    assert group.friendly == "Staff"


async def no_groups() -> list[Any]:
    """Return a stale, empty list of groups."""
    return []


async def test_restoring_the_id_in_the_status_restores_ownership(env: Harness) -> None:
    await env.create(KIND, NAME)
    await env.settle(NAME)
    (group,) = env.fake.store.groups.values()
    await env.set_status(KIND, NAME, groupID=None)
    await env.settle(NAME)
    stored = await env.stored(KIND, NAME)
    assert ready_status(stored) == "False/NotPermitted"
    assert (
        "have its id written to status.groupID (kubectl edit --subresource=status) if this namespace created it"
        in ready_message(stored)
    )
    await env.set_status(KIND, NAME, groupID=group.id)
    await env.edit(KIND, NAME, friendlyName="Still ours")
    events = []
    await env.settle(NAME, events)
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
    assert group.friendly == "Still ours"
    assert f"set the friendly name to 'Still ours' (id {group.id})" in [event.message for event in events]


async def test_lost_create_response_is_recovered_by_the_ownership_marker(env: Harness) -> None:
    env.fake.faults.add("drop_after", method="POST", path="user-groups")
    await env.create(KIND, NAME, friendlyName="Ours")
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        assert isinstance(await reconciler(Key(NAMESPACE, NAME)), Failed)
        assert isinstance(await reconciler(Key(NAMESPACE, NAME)), Done)
    (group,) = env.fake.store.groups.values()
    assert (group.name, group.friendly) == (NAME, "Ours")


@pytest.mark.slow
async def test_tenant_group_recovers_from_every_crash_point(tmp_path: Path) -> None:
    counter = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh() -> AsyncIterator[Harness]:
        async with tenant_harness(tmp_path / str(next(counter)), CONTROLLER) as created:
            add_user(created, "ada")
            await created.create(KIND, NAME, friendlyName="Ours", users={"usernames": ["ada"]})
            yield created

    async def drive(env: Harness, fence: Fence) -> None:
        async with env.context(fence) as ctx:
            await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, NAME))

    async def state(env: Harness) -> Any:
        (group,) = env.fake.store.groups.values()
        stored = await env.stored(KIND, NAME)
        assert stored is not None
        return (
            group.name,
            group.friendly,
            len(group.users),
            stored["status"]["groupID"] == group.id,
            ready_status(stored),
        )

    assert await every_crash_point(fresh, drive, state) == 8
