"""A mistake in a group's list never opens a client. The group controller does not run, and `settle` is a restart."""

import pytest

from moorage.core.meta import Key
from moorage.core.pause import PAUSE
from moorage.pocketid.types.usergroup import KIND as USER_GROUP

from .harness import NAMESPACE, group_restriction

STAFF = Key(NAMESPACE, "staff")
OPEN = ((False, set()), "True/Reconciled")
CLOSED = ((True, set()), "False/UserGroupNotFound")


@pytest.fixture
async def restricted(env):
    staff = await env.create_group("staff", clients=("wiki",))
    await env.create()
    await env.settle()
    return True, {staff}


async def list_clients(env, *entries):
    await env.client.patch(USER_GROUP.resource, STAFF, {"spec": {"allowedOIDCClients": list(entries)}})


async def settled(env):
    await env.settle()
    return group_restriction(env), (await env.ready_status())[0]


@pytest.mark.parametrize(
    ("spec", "result"),
    [({}, CLOSED), ({"allowedUserGroups": []}, (CLOSED[0], "True/Reconciled")), ({"allowAllUsers": True}, OPEN)],
)
@pytest.mark.parametrize("entry", [{"name": "wik"}, {"name": "docs"}, {"name": "wiki", "namespace": "other"}])
async def test_removal_waits_for_an_unresolved_entry(env, restricted, entry, spec, result):
    await env.edit(**spec)
    await list_clients(env, entry)
    for _ in range(2):
        assert await settled(env) == (restricted, "False/OpeningHeldBack")

    await list_clients(env)
    assert await settled(env) == result


async def test_deleting_the_group_does_not_end_the_wait(env, restricted):
    await list_clients(env, {"name": "wik"})
    await env.settle()

    await env.client.delete(USER_GROUP.resource, STAFF)
    assert await settled(env) == (restricted, "False/UserGroupNotFound")


async def test_misspelt_move_to_another_group_waits(env, restricted):
    await list_clients(env)
    await env.create_group("people", clients=("wik",), made=False)

    assert await settled(env) == (restricted, "False/OpeningHeldBack")


async def test_misspelt_move_from_the_clients_own_list_waits(env):
    staff = await env.create_group("staff", clients=("wik",))
    await env.create(allowedUserGroups=[{"name": "staff"}])
    await env.settle()

    await env.edit(allowedUserGroups=None)
    assert await settled(env) == ((True, {staff}), "False/OpeningHeldBack")


async def test_edit_of_a_paused_group_waits(env, restricted):
    await env.client.patch(USER_GROUP.resource, STAFF, {"metadata": {"annotations": {PAUSE: "true"}}})
    await list_clients(env)

    assert await settled(env) == (restricted, "False/OpeningHeldBack")


async def test_unrelated_mistake_delays_nothing(env, restricted):
    await env.create_group("people", clients=("payroll",))
    await list_clients(env)

    assert await settled(env) == CLOSED


async def test_removal_that_narrows_access_is_applied(env, restricted):
    people = await env.create_group("people", clients=("wiki",))
    await list_clients(env, {"name": "docs"})

    assert await settled(env) == ((True, {people}), "True/Reconciled")


async def test_groups_mistake_does_not_fail_a_client_that_names_it(env):
    staff = await env.create_group("staff", clients=("payroll",), ready=False)
    [ready] = (await env.client.get(USER_GROUP.resource, STAFF))["status"]["conditions"]
    status = {"conditions": [{**ready, "reason": "ClientNotFound"}]}
    await env.client.patch(USER_GROUP.resource, STAFF, {"status": status}, subresource="status")
    await env.create(allowedUserGroups=[{"name": "staff"}])

    assert await settled(env) == ((True, {staff}), "True/Reconciled")
