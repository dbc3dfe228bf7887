"""A client's allowed groups: the union of references from both sides. Errors never lift the restriction."""

import pytest

from moorage.core.meta import Key
from moorage.pocketid.types.oidcclient import GROUP_FINALIZER, KIND
from moorage.pocketid.types.usergroup import KIND as USER_GROUP

from .harness import NAMESPACE, Harness, group_restriction


@pytest.mark.case("PIDG1", "PIDG2", "PIDG3", "B72")
async def test_allowed_groups_combine_references_from_both_sides(env: Harness) -> None:
    declared, listing = await env.create_group("declared"), await env.create_group("listing", clients=("wiki",))
    named, by_id = env.add_server_group("People"), env.add_server_group("admins")
    env.add_server_group("people")
    refs = [{"name": "declared"}, {"groupName": "People"}, {"groupID": by_id}, {"groupID": by_id}]
    await env.create(allowedUserGroups=refs)
    await env.settle()
    assert group_restriction(env) == (True, {declared, listing, named, by_id})
    assert (await env.status())["allowedUserGroupIDs"] == sorted({declared, listing, named, by_id})
    assert (await env.ready_status())[0] == "True/Reconciled"
    env.fake.journal.clear()
    await env.settle()
    assert env.server_writes() == []
    assert env.fake.journal.calls() == [
        "GET user-groups",
        "GET clients",
        f"GET clients/{env.server_client().id}",
    ]


@pytest.mark.case("PIDG4", "B72")
async def test_deleted_group_is_reported_and_the_client_stays_restricted(env: Harness) -> None:
    staff = env.add_server_group("staff")
    await env.create(allowedUserGroups=[{"groupName": "staff"}])
    await env.settle()
    env.fake.store.delete_group(staff)
    env.fake.journal.clear()
    await env.settle()
    assert (await env.ready_status())[0] == "False/UserGroupNotFound"
    assert group_restriction(env) == (True, set())
    assert env.server_writes() == []


@pytest.mark.case("PIDG4")
async def test_unknown_group_prevents_creation(env: Harness) -> None:
    await env.create(allowedUserGroups=[{"groupID": "no-such-group"}])
    await env.settle()
    assert (await env.ready_status())[0] == "False/UserGroupNotFound"
    assert env.server_writes() == []


@pytest.mark.case("PIDG5", "B72")
@pytest.mark.parametrize("side", ["client", "group"])
@pytest.mark.parametrize("annotation", ["false", "true"])
async def test_client_without_its_last_group_admits_nobody_until_it_is_opened(env, side, annotation):
    await env.create_group("staff", clients=("wiki",) if side == "group" else ())
    await env.create(**({"allowedUserGroups": [{"name": "staff"}]} if side == "client" else {}))
    await env.annotate(allow_weaker_settings=annotation)
    await env.settle()

    await env.edit(allowedUserGroups=None)
    await env.client.patch(USER_GROUP.resource, Key(NAMESPACE, "staff"), {"spec": {"allowedOIDCClients": None}})
    for _ in range(2):
        await env.settle()
        assert group_restriction(env) == (True, set())

    reason, message = await env.ready_status()
    assert reason == "False/UserGroupNotFound"
    assert "allowAllUsers: true" in message

    await env.edit(allowAllUsers=True)
    await env.settle()
    assert group_restriction(env) == (False, set())
    assert [event.type for event in env.events if event.reason == "ClientOpened"] == ["Warning"]


async def test_failed_removal_of_the_last_group_is_repeated(env):
    env.add_server_group("staff")
    await env.create(allowedUserGroups=[{"groupName": "staff"}])
    await env.settle()

    await env.edit(allowedUserGroups=None)
    env.fake.faults.add("status", method="UPDATE", path="*/allowed-user-groups")
    await env.reconcile_once()
    await env.settle()

    assert group_restriction(env) == (True, set())


async def test_closed_client_is_recreated_closed(env):
    env.add_server_group("staff")
    await env.create(allowedUserGroups=[{"groupName": "staff"}])
    await env.settle()
    await env.edit(allowedUserGroups=None)
    await env.settle()

    env.fake.store.delete_client(env.server_client().id)
    await env.settle()

    assert group_restriction(env) == (True, set())


async def test_deleting_a_listing_group_keeps_the_restriction(env: Harness) -> None:
    """Only the client's own spec can then lift it."""
    staff = await env.create_group("staff", clients=("wiki",))
    await env.create()
    await env.settle()
    await env.client.delete(USER_GROUP.resource, Key(NAMESPACE, "staff"))
    env.fake.store.delete_group(staff)
    for _ in range(2):
        await env.settle()
        assert (await env.ready_status())[0] == "False/UserGroupNotFound"
        assert group_restriction(env) == (True, set())
    other = await env.create_group("people", clients=("wiki",))
    await env.settle()
    assert group_restriction(env) == (True, {other})
    assert "groupsVanished" not in await env.status()
    await env.client.delete(USER_GROUP.resource, Key(NAMESPACE, "people"))
    await env.edit(allowAllUsers=True)
    await env.settle()
    assert group_restriction(env) == (False, set())
    assert (await env.ready_status())[0] == "True/Reconciled"


@pytest.mark.case("PIDG6")
async def test_groups_are_set_before_the_restriction_is_switched_on(env: Harness) -> None:
    await env.create()
    await env.settle()
    env.add_server_group("staff")
    env.fake.journal.clear()
    await env.edit(allowedUserGroups=[{"groupName": "staff"}])
    await env.settle()
    id = env.server_client().id
    assert env.server_writes() == [f"UPDATE clients/{id}/allowed-user-groups", f"UPDATE clients/{id}"]


async def test_failed_group_write_leaves_the_restriction_unchanged(env: Harness) -> None:
    await env.create()
    await env.settle()
    env.add_server_group("staff")
    env.fake.faults.add("status", method="UPDATE", path="*/allowed-user-groups", times=-1)
    await env.edit(allowedUserGroups=[{"groupName": "staff"}], description="new")
    await env.reconcile_once()
    assert group_restriction(env) == (False, set())
    assert env.server_client().settings["description"] == "new"
    assert (await env.ready_status())[0] == "False/ReconcileError"


@pytest.mark.case("B72")
async def test_pending_group_keeps_a_new_client_restricted(env: Harness) -> None:
    await env.create_group("late", clients=("wiki",), made=False)
    await env.create()
    await env.settle()
    assert group_restriction(env) == (True, set())
    assert (await env.ready_status())[0] == "False/ReconcileError"
    id = env.add_server_group("late")
    await env.set_status(USER_GROUP, "late", {"groupID": id}, ready=False)
    await env.settle()
    assert group_restriction(env) == (True, {id})
    assert (await env.ready_status())[0] == "True/Reconciled"


@pytest.mark.case("PIDF1", "PIDF2")
async def test_listing_group_blocks_client_deletion(env: Harness) -> None:
    await env.create_group("staff", clients=("wiki",))
    await env.create()
    await env.settle()
    assert GROUP_FINALIZER in ((await env.stored()) or {})["metadata"]["finalizers"]
    await env.client.delete(KIND.resource, Key(NAMESPACE, "wiki"))
    await env.settle()
    assert (await env.ready_status())[0] == "True/DeletionBlocked"
    assert len(env.fake.store.clients) == 1
    await env.client.patch(USER_GROUP.resource, Key(NAMESPACE, "staff"), {"spec": {"allowedOIDCClients": None}})
    await env.settle()
    assert await env.stored() is None
    assert env.fake.store.clients == {}


@pytest.mark.case("PIDF1")
async def test_group_finalizer_is_removed_with_the_reference(env: Harness) -> None:
    await env.create_group("staff", clients=("wiki",))
    await env.create()
    await env.settle()
    await env.client.delete(USER_GROUP.resource, Key(NAMESPACE, "staff"))
    await env.settle()
    assert GROUP_FINALIZER not in ((await env.stored()) or {})["metadata"]["finalizers"]
