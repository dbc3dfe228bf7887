"""Deleting a Keystone keeps its embedded database and keys, unless its policy says otherwise."""

import contextlib

import pytest
from tests.argocd import SYNC, UNGUARD, is_prunable
from tests.crashpoints import every_crash_point
from tests.e2e.cloud import Cloud
from tests.keystone.service import given
from tests.keystone.service.harness import KeystoneHarness, api_server, harness_factory, keystone_harness

from moorage.app.resources.tree import read_tree
from moorage.core.meta import Key, owner_reference, owners_of, ref_of
from moorage.keystone.service.rules.takeover import FINALIZERS
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.service import KIND
from moorage.openstack.kinds import DEPLOYMENT, PVC, SECRET

pytestmark = pytest.mark.slow

DATA = [
    (PVC, "keystone-data"),
    *((SECRET, f"keystone-{name}") for name in ("fernet-keys", "credential-keys", "saml-sp")),
]
SAML = {"federation": {"proxyImage": {"repository": "proxy", "tag": "1"}}}


@pytest.fixture
async def client(tmp_path):
    async with api_server(tmp_path) as opened:
        yield opened


@contextlib.asynccontextmanager
async def running(client, **spec):
    async with keystone_harness(client, "cloud", spec={**SAML, **spec}) as env:
        await env.put(BACKEND.resource, given.backend({"name": "corp", "type": "SAML"}))
        await env.drive()
        yield env


async def data(env):
    return [await env.client.get(kind, Key(env.namespace, name)) for kind, name in DATA]


async def uids(env):
    return [obj["metadata"]["uid"] for obj in await data(env)]


async def own_data(env):
    """Give the data the owner reference that release 0.2 set."""
    patch = {"metadata": {"ownerReferences": [owner_reference(ref_of(await env.keystone()))]}}
    for kind, name in DATA:
        await env.client.patch(kind, Key(env.namespace, name), patch)


async def test_data_is_kept_and_reattached(client):
    async with running(client) as env:
        before = await uids(env)
        manifest = await env.delete()
        assert (await client.list(DEPLOYMENT, env.namespace)).items == ()
        await env.put(KIND.resource, manifest)
        await env.drive()
        assert (await env.conditions())["Ready"] == ("True", "AllReady")
        assert await uids(env) == before


@pytest.mark.parametrize("at_creation", [True, False])
async def test_delete_policy_deletes_the_data(client, at_creation):
    async with running(client, **({"deletionPolicy": "Delete"} if at_creation else {})) as env:
        await client.patch(KIND.resource, env.key, {"spec": {"deletionPolicy": "Delete"}})
        await env.drive()
        await env.delete()
        for kind, name in DATA:
            await Cloud(client, env.namespace).gone(kind, name, limit=30)


async def test_returning_to_retain_releases_the_data(client):
    async with running(client, deletionPolicy="Delete") as env:
        before = await uids(env)
        await client.patch(KIND.resource, env.key, {"spec": {"deletionPolicy": "Retain"}})
        await env.drive()
        await env.delete()
        assert await uids(env) == before


async def test_data_is_released_even_if_the_keystone_is_broken(client):
    async with running(client) as env:
        await own_data(env)
        await client.patch(KIND.resource, env.key, {"spec": {"fernet": {"rotationSchedule": "never"}}})
        await env.drive()
        assert (await env.conditions())["SecretsReady"] == ("False", "ConfigError")
        assert not any(owners_of(obj) for obj in await data(env))


async def test_release_survives_every_crash_point(tmp_path):
    @contextlib.asynccontextmanager
    async def upgraded(client):
        async with running(client) as env:
            await own_data(env)
            yield env

    async def owners(env):
        found = [owners_of(obj) for obj in await data(env)]
        assert not any(found)
        return found

    assert await every_crash_point(harness_factory(tmp_path, upgraded), KeystoneHarness.drive, owners) >= len(DATA)


async def test_supplied_keys_are_never_deleted(client):
    async with keystone_harness(client, "cloud", spec={"deletionPolicy": "Delete"}) as env:
        await env.put(SECRET, given.secret("keystone-credential-keys", {"0": given.key(1), "1": given.key(2)}))
        await env.drive()
        await env.delete()
        assert not owners_of(await client.get(SECRET, Key(env.namespace, "keystone-credential-keys")))


async def test_foreign_volume_is_not_attached(client):
    async with keystone_harness(client, "cloud") as env:
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        await env.put(PVC, {"metadata": {"name": "keystone-data"}, "spec": spec})
        await env.drive()
        assert (await env.conditions())["SecretsReady"] == ("False", "ForeignObject")


async def test_tree_shows_retained_data(client):
    async with running(client) as env:
        shown = {child["name"] for child in (await read_tree(client, KIND.resource, env.key))["children"]}
        assert {name for _, name in DATA} <= shown


@pytest.mark.parametrize("deleted", [False, True])
async def test_argo_cd_cannot_prune_the_data(client, deleted):
    async with running(client) as env:
        assert not any(map(is_prunable, await data(env)))

        for kind, name in DATA:
            await client.patch(kind, Key(env.namespace, name), UNGUARD)
            await client.patch(kind, Key(env.namespace, name), {"metadata": {"annotations": {SYNC: "Validate=false"}}})
        if deleted:
            await env.delete()
        await env.drive()
        for obj in await data(env):
            assert not is_prunable(obj)
            assert "Validate=false" in obj["metadata"]["annotations"][SYNC]


async def test_data_is_released_before_the_previous_operators_finalizers(client):
    async with running(client) as env:
        await own_data(env)
        for kind, name in DATA:
            await client.patch(kind, Key(env.namespace, name), UNGUARD)
        await client.patch(KIND.resource, env.key, {"metadata": {"finalizers": list(FINALIZERS)}})
        await client.delete(KIND.resource, env.key)

        await env.drive()
        assert not (await client.list(KIND.resource, env.namespace)).items
        assert not any(owners_of(obj) or is_prunable(obj) for obj in await data(env))


async def test_claim_keeps_its_storage_class(client):
    async with keystone_harness(client, "cloud", spec={"database": {"embedded": {"storageClassName": "a"}}}) as env:
        await env.drive()
        await client.patch(KIND.resource, env.key, {"spec": {"database": {"embedded": {"storageClassName": "b"}}}})
        await env.drive()
        assert (await client.get(PVC, Key("cloud", "keystone-data")))["spec"]["storageClassName"] == "a"
        assert (await env.conditions())["Ready"] == ("True", "AllReady")
