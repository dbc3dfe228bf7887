"""`allowedUserGroups: []` admits nobody, except on a client that it opened under an earlier release."""

import pytest

from moorage.pocketid.changed_defaults import of_resource
from moorage.pocketid.types.oidcclient import KIND
from moorage.pocketid.types.usergroup import KIND as USER_GROUP

from .harness import KEY, add_server_client, group_restriction, resource

CLOSED = (True, set())
OPEN = (False, set())
CLOSING = [{"allowedUserGroups": []}, {"allowAllUsers": False}]


@pytest.mark.parametrize("spec", CLOSING)
async def test_new_client_is_created_closed(env, spec):
    await env.create(**spec)
    await env.reconcile_once()

    assert group_restriction(env) == CLOSED
    assert "ClientUpdated" not in [event.reason for event in env.events]
    assert (await env.ready_status())[0] == "True/Reconciled"


@pytest.mark.parametrize("spec", CLOSING)
@pytest.mark.parametrize("before", [{}, {"allowedUserGroups": [{"groupName": "staff"}]}])
async def test_edit_closes_the_client(env, before, spec):
    env.add_server_group("staff")
    await env.create(**before)
    await env.settle()

    await env.edit(**{"allowedUserGroups": None, **spec})
    await env.settle()

    assert group_restriction(env) == CLOSED
    assert (await env.ready_status())[0] == "True/Reconciled"


async def test_client_is_closed_again_when_no_group_lists_it(env):
    staff = await env.create_group("staff", clients=("wiki",))
    await env.create(allowedUserGroups=[])
    await env.settle()
    assert group_restriction(env) == (True, {staff})

    await env.client.patch(USER_GROUP.resource, KEY._replace(name="staff"), {"spec": {"allowedOIDCClients": None}})
    await env.settle()

    assert group_restriction(env) == CLOSED


async def test_open_client_of_the_previous_operator_is_closed(env):
    add_server_client(env, "web")
    await env.create(allowedUserGroups=[])
    await env.client.patch(KIND.resource, KEY, {"status": {"clientID": "web"}}, subresource="status")
    await env.settle()

    assert group_restriction(env) == CLOSED


async def opened_by_earlier_release(env):
    await env.create()
    await env.settle()
    await env.edit(allowedUserGroups=[])
    await env.client.patch(KIND.resource, KEY, {"status": {"openedByEmptyList": None}}, subresource="status")
    await env.settle()


@pytest.mark.parametrize(("allow_all", "expected"), [(True, OPEN), (False, CLOSED)])
async def test_opened_client_stays_open_until_its_manifest_decides(env, allow_all, expected):
    await opened_by_earlier_release(env)
    await env.edit(notes="another edit")
    await env.settle()

    reason, message = await env.ready_status()
    assert (group_restriction(env), reason) == (OPEN, "True/Reconciled")
    assert "allowAllUsers: true" in message

    await env.edit(allowedUserGroups=None, allowAllUsers=allow_all)
    await env.settle()

    assert group_restriction(env) == expected
    assert (await env.status())["openedByEmptyList"] is False


async def test_opened_client_is_not_opened_a_second_time(env):
    await opened_by_earlier_release(env)

    env.server_client().settings["isGroupRestricted"] = True
    await env.settle()
    assert group_restriction(env) == CLOSED

    env.server_client().settings["isGroupRestricted"] = False
    await env.settle()
    assert group_restriction(env) == CLOSED


@pytest.mark.parametrize(
    ("spec", "lines"),
    [
        ({"allowedUserGroups": []}, ["allowAllUsers: true"]),
        ({"allowedUserGroups": [], "allowAllUsers": False}, []),
        ({}, []),
    ],
)
def test_upgrade_lint_names_the_line_to_write(spec, lines):
    assert [item.line for item in of_resource(resource(KIND, "wiki", spec))] == lines
