"""Removals from a list while another entry is broken. tests/guarantees has the cases that all kinds share."""

import json

import pytest

from moorage.core.meta import Key
from moorage.kube.resources import CONFIG_MAPS

from .features import JWK, config_map, identity
from .harness import NAMESPACE, create_ready_client, group_restriction


@pytest.mark.parametrize("renamed", [True, False], ids=["renamed", "deleted"])
async def test_a_group_is_removed_while_another_is_missing_on_the_server(env, renamed):
    staff = env.add_server_group("staff")
    env.add_server_group("former")
    await create_ready_client(env, allowedUserGroups=[{"groupName": "staff"}, {"groupName": "former"}])

    if renamed:
        env.fake.store.groups[staff].name = "employees"
    else:
        env.fake.store.delete_group(staff)
    await env.edit(allowedUserGroups=[{"groupName": "staff"}])
    await env.settle()

    assert (await env.ready_status())[0] == "False/UserGroupNotFound"
    assert group_restriction(env) == (True, {staff} if renamed else set())


async def test_a_failed_lookup_removes_no_group_and_keeps_the_record(env):
    staff = env.add_server_group("staff")
    listing = await env.create_group("listing", clients=("wiki",))
    await create_ready_client(env, allowedUserGroups=[{"groupName": "staff"}])

    env.fake.faults.add("status", path="user-groups*", times=-1)
    await env.settle()
    env.fake.faults.clear()

    assert group_restriction(env) == (True, {staff, listing})
    assert (await env.status())["resolvedReferences"] == {"groupName staff": staff}


async def test_a_key_is_replaced_while_other_identities_are_unresolved(env):
    env.fake.at_least("2.17.0")
    await env.reconcile_instance()
    [broken] = identity(await config_map(env, json.dumps(JWK)))
    leaked = {"issuer": "https://other.example.org", "publicKeys": [{"value": JWK}]}
    await create_ready_client(env, federatedIdentities=[broken, leaked])

    await env.client.delete(CONFIG_MAPS, Key(NAMESPACE, "keys"))
    replaced = {**leaked, "publicKeys": [{"value": {**JWK, "kid": "two"}}]}
    new = {**broken, "issuer": "https://new.example.org"}
    await env.edit(federatedIdentities=[new, broken, replaced])
    await env.settle()

    served = env.server_client().settings["federatedIdentities"]
    keys = {item["issuer"]: [key["kid"] for key in item["publicKeys"]] for item in served}
    assert keys == {broken["issuer"]: ["one"], leaked["issuer"]: ["two"]}
