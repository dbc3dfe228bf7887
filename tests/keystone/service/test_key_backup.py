"""A backup in the secret store is never replaced by other keys."""

import contextlib

import pytest
from tests.crashpoints import Fence, Killed
from tests.e2e.cloud import Cloud
from tests.keystone.service import optional_apis as apis
from tests.keystone.service.harness import api_server, harness_factory, keystone_harness

from moorage.core.meta import Key
from moorage.keystone.service.keys.repository import ROTATED_AT
from moorage.keystone.types.service import KIND
from moorage.openstack.external import kinds
from moorage.openstack.kinds import SECRET

pytestmark = pytest.mark.slow

KEYS, PUSH = Key("cloud", "keystone-fernet-keys"), Key("cloud", "keystone-fernet-keys-backup")
BACKED_UP, NOT_BACKED_UP = ("True", "KeysBackedUp"), ("False", "PushSecretNotSynced")
PLAIN_PATH = "openstack/keystone/cloud/keystone/fernet-keys"


@contextlib.asynccontextmanager
async def backed_up(client):
    await apis.install(client)
    async with keystone_harness(
        client, "cloud", spec={"secretStoreRef": {"kind": "SecretStore", "name": "store"}}
    ) as env:
        await apis.provide(client, kinds.SECRET_STORE, Key("cloud", "store"))
        await env.drive()
        await apis.make_children_ready(client, "cloud")
        await env.drive()
        yield env


@pytest.fixture
async def env(tmp_path):
    async with api_server(tmp_path) as client, backed_up(client) as opened:
        yield opened


async def path(env):
    return (await env.client.get(kinds.PUSH_SECRET, PUSH))["spec"]["data"][0]["match"]["remoteRef"]["remoteKey"]


async def use_plain_path(env):
    """Point the PushSecret where release 0.2 and the C5C3 operator did."""
    await env.client.patch(
        kinds.PUSH_SECRET, PUSH, {"spec": {"data": [{"match": {"remoteRef": {"remoteKey": PLAIN_PATH}}}]}}
    )


async def rotate(env):
    await env.client.patch(SECRET, KEYS, {"metadata": {"annotations": {ROTATED_AT: "2020-01-01T00:00:00Z"}}})
    await env.drive()
    assert (await env.conditions())["FernetKeysReady"] == ("True", "FernetKeysRotated")


async def after_a_push(env):
    await apis.push_secrets(env.client, env.namespace)
    await env.drive()
    return (await env.conditions())["KeyBackupReady"]


async def test_rebuilt_keystone_pushes_to_another_path(env):
    before = await path(env)
    manifest = await env.delete()
    await env.client.delete(SECRET, KEYS)

    await env.put(KIND.resource, manifest)
    await env.drive()
    assert await path(env) not in (before, PLAIN_PATH)


async def test_existing_backup_keeps_its_path(env):
    await use_plain_path(env)
    await env.drive()
    assert await path(env) == PLAIN_PATH


async def test_new_keys_never_use_the_old_path_at_any_crash_point(tmp_path):
    @contextlib.asynccontextmanager
    async def keys_lost(client):
        async with backed_up(client) as env:
            await use_plain_path(env)
            await client.delete(SECRET, KEYS)
            yield env

    fresh, allowed, finished = harness_factory(tmp_path, keys_lost), 0, False
    while not finished:
        async with fresh() as env:
            with contextlib.suppress(Killed):
                await env.drive(Fence(allowed))
                finished = True
            cloud = Cloud(env.client, env.namespace)
            if await cloud.exists(SECRET, KEYS.name) and await cloud.exists(kinds.PUSH_SECRET, PUSH.name):
                assert await path(env) != PLAIN_PATH
            await env.drive()
            assert await path(env) != PLAIN_PATH
        allowed += 1
    assert allowed > 3


async def test_rotation_triggers_a_push_to_the_same_path(env):
    before, old_path = await env.client.get(kinds.PUSH_SECRET, PUSH), await path(env)
    await rotate(env)
    after = await env.client.get(kinds.PUSH_SECRET, PUSH)
    assert after["metadata"]["annotations"] != before["metadata"]["annotations"]
    assert await path(env) == old_path


async def test_push_of_an_earlier_generation_is_not_ready(env):
    assert (await env.conditions())["KeyBackupReady"] == ("True", "KeysBackedUp")
    await env.client.patch(
        kinds.PUSH_SECRET, PUSH, {"status": {"syncedResourceVersion": "0-abc"}}, subresource="status"
    )
    await env.drive()
    assert (await env.conditions())["KeyBackupReady"] == ("False", "PushSecretNotSynced")


async def test_rotated_keys_are_not_backed_up_until_they_are_pushed(env):
    await rotate(env)
    assert (await env.conditions())["KeyBackupReady"] == NOT_BACKED_UP

    fence = Fence()
    await env.drive(fence)
    assert fence.writes == 0

    assert await after_a_push(env) == BACKED_UP


async def test_late_report_of_an_earlier_push_does_not_cover_newer_keys(env):
    await rotate(env)
    read_by_external_secrets = await env.client.get(kinds.PUSH_SECRET, PUSH)
    await rotate(env)

    await apis.report_push(env.client, read_by_external_secrets)
    await env.drive()
    assert (await env.conditions())["KeyBackupReady"] == NOT_BACKED_UP

    assert await after_a_push(env) == BACKED_UP


async def test_backup_of_an_earlier_release_is_confirmed_by_a_push(env):
    await env.client.patch(
        kinds.PUSH_SECRET, PUSH, {"metadata": {"annotations": {"moorage.internal/previous-push": None}}}
    )
    await apis.push_secrets(env.client, env.namespace)

    await env.drive()
    assert (await env.conditions())["KeyBackupReady"] == NOT_BACKED_UP

    assert await after_a_push(env) == BACKED_UP
