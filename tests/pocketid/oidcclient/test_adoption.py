"""Client ownership: adoption by ID or name, recreation, conflicts and moves to another instance."""

import asyncio
import contextlib

import pytest
from tests.crashpoints import reconcile_until_stable
from tests.fakes.pocketid import Fake, serving

from moorage.core.meta import Key
from moorage.core.outcome import Done
from moorage.kube.errors import ApiError
from moorage.kube.resources import CRDS
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND

from .harness import KEY, NAMESPACE, Harness, add_server_client, sync_cache


def creations(env: Harness) -> int:
    """Count the requests to create a client."""
    return env.server_writes().count("POST clients")


@pytest.mark.case("PIDC5", "B74")
async def test_client_is_adopted_by_id_and_gets_a_new_secret(env: Harness) -> None:
    add_server_client(env, "wiki-app", name="Old")
    env.fake.place_legacy_secret("wiki-app", "somebody-elses-secret")
    await env.create(clientID="wiki-app")
    assert isinstance(await env.settle(), Done)
    assert list(env.fake.store.clients) == ["wiki-app"]
    assert env.server_client().settings["name"] == "wiki"
    await env.verified_secret()
    assert not env.fake.authenticates("wiki-app", "somebody-elses-secret")
    assert "ClientAdopted" in [event.reason for event in env.events]


@pytest.mark.case("PIDC6", "PIDX7", "B74")
async def test_client_is_adopted_only_by_exact_name(env: Harness) -> None:
    add_server_client(env, "one", name="100% w_ki")
    add_server_client(env, "two", name="100x wiki")
    await env.create(name="100% w_ki")
    await env.settle()
    assert (await env.status())["clientID"] == "one"
    assert creations(env) == 0


@pytest.mark.case("PIDC6", "B74")
async def test_stale_list_is_refreshed_before_creating(env: Harness) -> None:
    env.advance(seconds=-5)
    await env.create("first")
    async with env.context() as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, Key(NAMESPACE, "first"))
        env.advance(seconds=5)
        add_server_client(env, "hand-made")
        await env.create()
        await sync_cache(env, ctx)
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
    assert (await env.status())["clientID"] == "hand-made"


@pytest.mark.case("B74")
async def test_ambiguous_name_is_reported_and_nothing_is_written(env: Harness) -> None:
    add_server_client(env, "one")
    add_server_client(env, "two")
    await env.create()
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/APIClientError"
    assert "one, two" in message
    assert env.server_writes() == []


@pytest.mark.case("PIDX6")
async def test_nfd_name_causes_no_drift(env: Harness) -> None:
    await env.create(name="Cafe\u0301")
    await env.settle()
    env.fake.journal.clear()
    await env.settle()
    assert env.server_client().settings["name"] == "Caf\u00e9"
    assert env.server_writes() == []


@pytest.mark.case("PIDC9", "B74")
async def test_client_deleted_in_pocketid_is_recreated_with_a_new_secret(env: Harness) -> None:
    await env.create()
    await env.settle()
    old, secret = env.server_client().id, await env.verified_secret()
    env.fake.store.delete_client(old)
    await env.settle()
    assert env.server_client().id != old
    assert await env.verified_secret() != secret
    assert (await env.credentials())["client_id"] == (await env.status())["clientID"] == env.server_client().id
    assert "ClientLost" in [event.reason for event in env.events]


@pytest.mark.case("B74", "PIDX4")
async def test_second_resource_for_the_same_name_is_a_conflict(env: Harness) -> None:
    await env.create("first", name="Wiki")
    first = Key(NAMESPACE, "first")
    await env.settle(first)
    await env.create(name="Wiki")
    await env.settle()
    ready, message = await env.ready_status()
    assert ready == "False/Conflict"
    assert "apps/first" in message
    assert creations(env) == 1
    assert await env.credentials() == {}


@pytest.mark.case("PIDX4")
async def test_id_conflict_is_reported_on_both_resources(env: Harness) -> None:
    await env.create("first", clientID="wiki-app")
    await env.settle(Key(NAMESPACE, "first"))
    await env.create(clientID="wiki-app")
    await env.settle()
    await env.settle(Key(NAMESPACE, "first"))
    assert (await env.ready_status())[0] == "False/Conflict"
    ready, message = await env.ready_status("first")
    assert ready == "True/Reconciled"
    assert "apps/wiki" in message
    await env.client.delete(KIND.resource, Key(NAMESPACE, "wiki"))
    await env.settle()
    assert list(env.fake.store.clients) == ["wiki-app"]


async def move_to(env: Harness, url: str) -> None:
    """Create a second instance at this URL, and select it."""
    await env.create_instance("new", url)
    await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "new"), {"metadata": {"labels": {"at": "new"}}})
    await env.reconcile_instance(Key(NAMESPACE, "new"))
    await env.edit(instanceSelector={"matchLabels": {"at": "new"}})


@pytest.mark.case("PIDX14")
async def test_changed_selector_moves_the_client(env: Harness) -> None:
    await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "pocketid"), {"metadata": {"labels": {"at": "old"}}})
    await env.create(instanceSelector={"matchLabels": {"at": "old"}})
    await env.settle()
    other = Fake()
    async with serving(other) as url:
        await env.set_secret("pocketid-key", token=other.api_key)
        await move_to(env, url)
        await env.settle()
        assert env.fake.store.clients == {}
        (created,) = other.store.clients.values()
        stored = await env.credentials()
        assert other.authenticates(created.id, stored["client_secret"])
        assert stored["client_id"] == created.id == (await env.status())["clientID"]
        assert (await env.status())["instance"]["name"] == "new"


@pytest.mark.case("PIDX14")
async def test_move_retries_deletion_at_the_old_server(env: Harness) -> None:
    await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "pocketid"), {"metadata": {"labels": {"at": "old"}}})
    await env.create(instanceSelector={"matchLabels": {"at": "old"}})
    await env.settle()
    env.fake.faults.add("status", method="DELETE", status=503)
    other = Fake(api_key=env.fake.api_key)
    async with serving(other) as url:
        await move_to(env, url)
        await env.reconcile_once()
        await env.reconcile_once()
        assert (await env.ready_status())[0] == "False/APIClientError"
        assert (await env.status())["clientID"] == env.server_client().id
        (created,) = other.store.clients.values()
        assert other.authenticates(created.id, (await env.credentials())["client_secret"])
        await env.settle()
        assert env.fake.store.clients == {}
        assert len(other.store.clients) == 1


@pytest.mark.case("PIDX14")
async def test_client_stays_if_it_cannot_be_created_at_the_new_server(env: Harness) -> None:
    await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "pocketid"), {"metadata": {"labels": {"at": "old"}}})
    env.add_server_group("staff")
    await env.create(instanceSelector={"matchLabels": {"at": "old"}}, allowedUserGroups=[{"groupName": "staff"}])
    await env.settle()
    other = Fake(api_key=env.fake.api_key)
    async with serving(other) as url:
        await move_to(env, url)
        await env.settle()
        assert (await env.ready_status())[0] == "False/UserGroupNotFound"
        assert other.store.clients == {}
        await env.verified_secret()


async def test_move_between_instances_of_one_server_writes_nothing(env: Harness) -> None:
    await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "pocketid"), {"metadata": {"labels": {"at": "old"}}})
    await env.create(instanceSelector={"matchLabels": {"at": "old"}}, clientID="wiki-app")
    await env.settle()
    secret = await env.verified_secret()
    await env.create_instance("new")
    await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "new"), {"metadata": {"labels": {"at": "new"}}})
    await env.reconcile_instance(Key(NAMESPACE, "new"))
    env.fake.journal.clear()
    await env.edit(instanceSelector={"matchLabels": {"at": "new"}})
    await env.settle()
    assert env.server_writes() == []
    assert await env.verified_secret() == secret
    assert (await env.status())["instance"]["name"] == "new"


async def test_changed_instance_url_warns_about_the_old_client(env: Harness) -> None:
    await env.create()
    await env.settle()
    other = Fake(api_key=env.fake.api_key)
    async with serving(other) as url:
        await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "pocketid"), {"spec": {"external": {"url": url}}})
        await env.reconcile_instance()
        await env.settle()
        (created,) = other.store.clients.values()
        assert other.authenticates(created.id, (await env.credentials())["client_secret"])
    (event,) = [event for event in env.events if event.reason in ("InstanceMoved", "ClientLost")]
    assert (event.type, event.reason) == ("Warning", "InstanceMoved")
    assert env.url in event.message


@pytest.mark.case("PIDF3")
async def test_deletion_finishes_if_the_instance_is_gone(env: Harness) -> None:
    await env.create()
    await env.settle()
    await env.client.delete(INSTANCE.resource, Key(NAMESPACE, "pocketid"))
    env.advance(seconds=30)
    await env.reconcile_instance()
    await env.client.delete(KIND.resource, Key(NAMESPACE, "wiki"))
    await env.settle()
    assert await env.stored() is None
    assert env.events[-1].reason == "ClientOrphaned"


@pytest.mark.case("PIDX3")
async def test_first_secret_with_a_lost_response_gets_no_overlap(env: Harness) -> None:
    """No application can have received it."""
    env.fake.create_no_first_secret()
    env.fake.faults.add("drop_after", method="POST", path="*/secrets")
    await env.create(clientSecretOverlap="24h")
    await env.reconcile_once()
    assert (await env.status())["initialSecretPending"] is True
    await env.settle()
    await env.verified_secret()
    assert len(env.server_client().secrets) == 1
    assert "initialSecretPending" not in await env.status()


@pytest.mark.parametrize("path", ["clients", "*/secrets"])
@pytest.mark.case("PIDX3")
async def test_lost_create_response_causes_no_duplicate(env: Harness, path: str) -> None:
    if path == "*/secrets":
        env.fake.create_no_first_secret()
    env.fake.faults.add("drop_after", method="POST", path=path)
    await env.create()
    await env.settle()
    await env.settle()
    await env.verified_secret()
    assert len(env.server_client().secrets) == 1


async def test_id_of_only_dots_is_never_sent(env: Harness) -> None:
    """The CRD rejects it, but an older object may have it, and a proxy could resolve `..` in the path."""
    crd = await env.client.get(CRDS, Key("", "pocketidoidcclients.pocketid.internal"))
    schema = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    del schema["properties"]["spec"]["properties"]["clientID"]["x-kubernetes-validations"]
    await env.client.replace(CRDS, crd)
    async with asyncio.timeout(30):
        while True:
            with contextlib.suppress(ApiError):
                await env.create(clientID="..")
                break
    await env.settle()
    assert (await env.ready_status())[0] == "False/APIClientError"
    assert "recreate this resource" in (await env.ready_status())[1]
    assert env.fake.journal.calls() == []
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    assert env.server_writes() == []
