"""Deleting a namespace or a directory of manifests at once always completes (ADR 0018).

Objects in Pocket-ID are deleted first, then the API key and the instance. The instance, client and group controllers
run with real finalizers on the embedded API server.
"""

import asyncio
import contextlib
import itertools
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, cached_context, every_crash_point, reconcile_until_stable
from tests.fakes.pocketid import Fake, serving

from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.kube.errors import NotFound
from moorage.kube.resources import NAMESPACES, SECRETS
from moorage.pocketid.instance.controller import CONTROLLER as INSTANCE_CONTROLLER
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.instance import KEY_FINALIZER
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND
from moorage.pocketid.types.references import LEAVE
from moorage.pocketid.types.usergroup import KIND as USER_GROUP
from moorage.pocketid.usergroup.controller import CONTROLLER as GROUP_CONTROLLER

from .harness import INSTANCE_KEY, KEY, NAMESPACE, Harness, harness, resource, sync_cache
from .simulated_clock import running

API_KEY = Key(NAMESPACE, "pocketid-key")
STAFF = Key(NAMESPACE, "staff")
ORDER = ((INSTANCE_CONTROLLER, INSTANCE_KEY), (GROUP_CONTROLLER, STAFF), (CONTROLLER, KEY))
FOLDER = ((SECRETS, API_KEY), (INSTANCE.resource, INSTANCE_KEY), (USER_GROUP.resource, STAFF), (KIND.resource, KEY))
"""In the order in which kubectl deletes a folder."""


async def drive(env: Harness, fence: Fence | None = None) -> None:
    """Run all three controllers in a newly started operator until nothing changes."""
    async with cached_context(env.client, [controller for controller, _ in ORDER], fence or Fence()) as ctx:
        ctx.clock = env.now
        for _ in range(8):
            await sync_cache(env, ctx)
            before = ctx.client.writes
            for controller, key in ORDER:
                await reconcile_until_stable(controller, ctx, key, events=env.events)
            if ctx.client.writes == before:
                return
    raise AssertionError("the controllers do not converge")


async def create_client_and_group(env: Harness) -> tuple[str, str]:
    """Create a client and a group, and return the client's ID and secret."""
    await env.client.create(USER_GROUP.resource, resource(USER_GROUP, "staff", {}))
    await env.create(allowedUserGroups=[{"name": "staff"}])
    await drive(env)
    found = await env.credentials()
    assert await env.login(found["client_id"], found["client_secret"]) == 200
    return found["client_id"], found["client_secret"]


async def folder_deleted(env: Harness) -> None:
    """Delete the objects one by one without waiting, as kubectl does for a directory."""
    for rt, key in FOLDER:
        await env.client.delete(rt, key)


async def namespace_deleted(env: Harness) -> None:
    """Delete the namespace, and wait until all its objects are terminating or gone."""
    await env.client.delete(NAMESPACES, Key("", NAMESPACE))
    async with asyncio.timeout(60):
        while not all([await _is_terminating_or_gone(env, rt, key) for rt, key in FOLDER]):  # noqa: ASYNC110
            await asyncio.sleep(0.02)


async def _is_terminating_or_gone(env: Harness, rt: ResourceType, key: Key) -> bool:
    found = await _stored(env, rt, key)
    return found is None or bool(found["metadata"].get("deletionTimestamp"))


async def _stored(env: Harness, rt: ResourceType, key: Key) -> JsonObject | None:
    try:
        return await env.client.get(rt, key)
    except NotFound:
        return None


async def remaining(env: Harness) -> list[str]:
    """Return the names of the objects that still exist."""
    return [key.name for rt, key in FOLDER if await _stored(env, rt, key) is not None]


DELETED = pytest.mark.parametrize("deleted", [folder_deleted, namespace_deleted], ids=lambda step: step.__name__)


@DELETED
async def test_pocketid_objects_are_deleted_before_the_key_and_the_instance(env: Harness, deleted: Any) -> None:
    id, secret = await create_client_and_group(env)
    await deleted(env)
    assert await remaining(env) == ["pocketid-key", "pocketid", "staff", "wiki"]
    await drive(env)
    assert await remaining(env) == []
    assert (env.fake.store.clients, env.fake.store.groups) == ({}, {})
    assert await env.login(id, secret) == 401
    assert not {"ClientOrphaned", "ObjectsLeft"} & {event.reason for event in env.events}


@pytest.mark.slow
@DELETED
@pytest.mark.timeout(900)
async def test_recovers_from_every_crash_point(tmp_path: Path, deleted: Any) -> None:
    numbers = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh_harness() -> AsyncIterator[Harness]:
        async with harness(tmp_path / str(next(numbers))) as env:
            await create_client_and_group(env)
            await deleted(env)
            yield env

    async def state(env: Harness) -> Any:
        return await remaining(env), env.fake.store.clients, env.fake.store.groups

    assert await every_crash_point(fresh_harness, drive, state) >= 6


async def test_deletion_finishes_without_waiting_for_a_resync(env: Harness) -> None:
    async with running(env, (INSTANCE_CONTROLLER, CONTROLLER)) as clock:
        await env.create()
        await clock.run(5)
        assert len(env.fake.store.clients) == 1
        for rt, key in FOLDER:
            with contextlib.suppress(NotFound):
                await env.client.delete(rt, key)
        await clock.run(10)
    assert await remaining(env) == []
    assert env.fake.store.clients == {}


async def test_unavailable_server_blocks_deletion_for_ten_minutes(env: Harness) -> None:
    await create_client_and_group(env)
    env.fake.faults.add("status", method="DELETE", status=503, times=-1)
    await folder_deleted(env)
    await drive(env)
    found = await _stored(env, INSTANCE.resource, INSTANCE_KEY)
    assert found is not None
    (ready_condition,) = found["status"]["conditions"]
    assert (ready_condition["status"], ready_condition["reason"]) == ("True", "DeletionBlocked")
    assert f"PocketIDOIDCClient {KEY}" in ready_condition["message"]
    assert LEAVE in ready_condition["message"]
    env.advance(minutes=10)
    await drive(env)
    await drive(env)
    assert await remaining(env) == []
    assert len(env.fake.store.clients) == 1
    assert {"ClientOrphaned", "ObjectsLeft"} <= {event.reason for event in env.events}


async def test_leave_annotation_unblocks_deletion(env: Harness) -> None:
    await create_client_and_group(env)
    env.fake.faults.add("status", method="DELETE", status=503, times=-1)
    await folder_deleted(env)
    await drive(env)
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"annotations": {LEAVE: "true"}}})
    await drive(env)
    await drive(env)
    assert await remaining(env) == []


async def test_leave_annotation_retains_clients_and_groups(env: Harness) -> None:
    id, secret = await create_client_and_group(env)
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"annotations": {LEAVE: "true"}}})
    await env.client.delete(USER_GROUP.resource, STAFF)
    await env.client.delete(KIND.resource, KEY)
    await drive(env)
    await drive(env)
    assert sorted(await remaining(env)) == ["pocketid", "pocketid-key"]
    assert list(env.fake.store.clients) == [id]
    assert [group.name for group in env.fake.store.groups.values()] == ["staff"]
    assert await env.login(id, secret) == 200
    assert {"ClientRetained", "Retained"} <= {event.reason for event in env.events}


@pytest.mark.slow
async def test_deleting_only_the_instance_keeps_its_clients(env: Harness) -> None:
    id, secret = await create_client_and_group(env)
    await env.client.delete(INSTANCE.resource, INSTANCE_KEY)
    await drive(env)
    assert (await env.ready_status())[0] == "False/InstanceNotReady"
    assert len(await remaining(env)) == 4
    env.advance(seconds=30)
    await drive(env)
    assert await remaining(env) == ["pocketid-key", "staff", "wiki"]
    found = await _stored(env, SECRETS, API_KEY)
    assert found is not None
    assert KEY_FINALIZER not in (found["metadata"].get("finalizers") or ())
    await env.create_instance()
    await drive(env)
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert (await env.credentials())["client_secret"] == secret
    assert await env.login(id, secret) == 200


async def test_clients_of_a_deleted_instance_move_to_another_matching_one(env: Harness) -> None:
    await env.create()
    await drive(env)
    async with serving(Fake()) as url:
        await env.create_instance("new", url)
        await env.reconcile_instance(Key(NAMESPACE, "new"))
        await drive(env)
        assert (await env.status())["instance"]["name"] == "pocketid"
        await env.client.delete(INSTANCE.resource, INSTANCE_KEY)
        await drive(env)
        await drive(env)
        assert (await env.status())["instance"]["name"] == "new"
        assert env.fake.store.clients == {}
        assert await _stored(env, INSTANCE.resource, INSTANCE_KEY) is None


async def test_deleting_only_the_key_finishes_after_a_grace_period(env: Harness) -> None:
    await create_client_and_group(env)
    await env.client.delete(SECRETS, API_KEY)
    await drive(env)
    assert (await env.ready_status())[0] == "True/Reconciled"
    env.advance(seconds=30)
    await drive(env)
    assert await _stored(env, SECRETS, API_KEY) is None


async def test_key_finalizer_is_removed_when_no_instance_refers_to_it(env: Harness) -> None:
    await env.set_secret("other-key", token=env.fake.api_key)
    await env.create_instance("second", "http://127.0.0.1:1")
    second = Key(NAMESPACE, "second")
    await env.reconcile_instance(second)
    other = {"spec": {"external": {"apiKeySecretRef": {"name": "other-key"}}}}
    for key, held in ((INSTANCE_KEY, True), (second, False)):
        await env.client.patch(INSTANCE.resource, key, other)
        await env.reconcile_instance(key)
        found = await _stored(env, SECRETS, API_KEY)
        assert found is not None
        assert (KEY_FINALIZER in (found["metadata"].get("finalizers") or ())) is held
