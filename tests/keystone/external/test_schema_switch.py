"""Declaring a mapping schema version, and the hold of a switch to 3.0."""

from contextlib import suppress

import pytest
from tests.crashpoints import Fence, Killed
from tests.keystone.external.in_use import LOGIN_PAGE, adopt, objects, populate, remove, rules
from tests.keystone.external.mappings import PROJECT, adopt_with, edit, in_effect, with_project

from moorage.core.edits import FORCE_ROLLOUT

pytestmark = pytest.mark.slow
NARROWER = with_project(PROJECT, {"type": "OIDC-ou", "anyOneOf": ["narrow"]})


@pytest.fixture
async def found(env):
    """An adopted mapping of schema 1.0, whose rule has given ann a role."""
    await adopt_with(env, "1.0", with_project(PROJECT))
    env.cloud.federated.assign("corp", "ann", "member", "lab")
    return env.cloud.federated


def version(env):
    return in_effect(env)["schema_version"]


async def held(env):
    return (await env.get())["status"].get("heldChange")


async def test_switch_on_and_off_and_restore(env, found):
    original = dict(in_effect(env))

    for declared, expected in (("3.0", "3.0"), (None, "3.0"), ("2.0", "2.0"), ("1.0", "1.0"), ("3.0", "3.0")):
        await edit(env, mappingSchemaVersion=declared)
        assert (version(env), await env.reason("Ready")) == (expected, "AllReady")

    await remove(env, onDelete="Restore")
    assert in_effect(env) == original


async def test_steady_reconcile_reads_no_users(env, found):
    await edit(env, mappingSchemaVersion="3.0")
    found.assign("corp", "bob", "reader", "other")
    env.cloud.requests.clear()

    await env.converge()

    assert (env.cloud.writes(), await held(env)) == ([], None)
    assert "/users" not in repr(env.cloud.requests)


async def test_role_of_the_replaced_rule_is_no_obstacle(env, found):
    await edit(env, mappingSchemaVersion="3.0", mappings=rules())

    assert version(env) == "3.0"


async def test_hand_made_role_holds_only_the_version(env, found):
    found.assign("corp", "bob", "reader", "lab")

    await edit(env, mappingSchemaVersion="3.0", mappings=NARROWER)

    assert (version(env), await env.reason("MappingsReady")) == ("1.0", "ChangeHeldBack")
    assert "(1): role reader of user bob on project lab." in (await held(env))["message"]
    assert "narrow" in repr(in_effect(env))

    await env.follow_advice(FORCE_ROLLOUT)
    assert (version(env), await held(env)) == ("3.0", None)

    await edit(env, mappingSchemaVersion="1.0")
    await edit(env, mappingSchemaVersion="3.0")
    assert version(env) == "1.0"

    found.user_assignments.pop()
    await env.converge()
    assert version(env) == "3.0"


async def test_projects_json_excuses_nothing_and_waits_for_the_switch(env, found):
    found.assign("corp", "bob", "reader", "lab")
    mappings = with_project(PROJECT, {"type": "OIDC-projects"}, projectsJSON="{1}")

    await edit(env, mappingSchemaVersion="3.0", mappings=mappings)
    assert "projects_json" not in repr(in_effect(env))

    await env.follow_advice(FORCE_ROLLOUT)
    [local] = in_effect(env)["rules"][0]["local"]
    assert (local["projects_json"], local["domain"]) == ("{1}", {"name": "corp"})


async def test_unreadable_users_hold_the_switch(env, found):
    env.cloud.fail("GET /v3/users", 403, times=100)

    await edit(env, mappingSchemaVersion="3.0", mappings=NARROWER)

    assert (version(env), (await held(env))["cause"]) == ("1.0", "RemovesAssignments")
    assert "narrow" in repr(in_effect(env))


async def test_older_keystone_gets_the_rules_and_switches_after_its_upgrade(env, found):
    found.schemas.remove("3.0")

    await edit(env, mappingSchemaVersion="3.0", mappings=NARROWER)
    assert (version(env), await env.reason("MappingsReady")) == ("1.0", "MappingSchemaUnsupported")
    assert "narrow" in repr(in_effect(env))

    found.schemas.add("3.0")
    await env.converge()
    assert (version(env), await env.reason("Ready")) == ("3.0", "AllReady")


async def test_new_backend_allows_logins_on_an_older_keystone(env):
    env.cloud.federated.schemas.remove("3.0")
    env.cloud.redirect = LOGIN_PAGE
    await env.add_keystone()

    await env.add_oidc("corp", mappingSchemaVersion="3.0")
    await env.converge()

    assert env.cloud.federated.providers["corp"]["enabled"]
    assert await env.reason("MappingsReady") == "MappingSchemaUnsupported"


async def test_failed_edit_never_turns_revocation_off(env, found):
    await edit(env, mappingSchemaVersion="3.0")
    env.cloud.requests.clear()
    env.cloud.fail("PATCH .*/mappings/", 500)

    await edit(env, mappings=NARROWER)

    assert {body["mapping"]["schema_version"] for _, _, body in env.cloud.writes()} == {"3.0"}
    assert "MappingSchemaUnsupported" not in {event.reason for event in env.events}


@pytest.mark.parametrize(("stored", "declared"), [("3.0", "1.0"), ("1.0", "3.0")])
async def test_adoption_with_another_version_is_held(env, stored, declared):
    await env.add_keystone()
    populate(env.cloud, "OIDC")
    in_effect(env)["schema_version"] = stored
    before = objects(env.cloud)

    await adopt(env, "OIDC", mappingSchemaVersion=declared)
    assert (objects(env.cloud), (await held(env))["fields"]) == (before, ["spec.mappingSchemaVersion"])

    await env.follow_advice(FORCE_ROLLOUT)
    assert version(env) == declared


async def test_rule_of_the_same_edit_does_not_excuse_a_hand_made_role(env, found):
    found.assign("corp", "bob", "reader", "lab")
    readers = with_project(PROJECT | {"roles": [{"name": "reader"}, {"name": "member"}]})

    await edit(env, mappingSchemaVersion="3.0", mappings=readers)
    env.cloud.fail("GET /v3/domains", 503, times=100)
    await env.converge()
    env.cloud.failures.clear()
    await edit(env, onDelete="Restore")

    assert (version(env), "reader" in repr(in_effect(env))) == ("1.0", True)
    assert "(1): role reader of user bob" in (await held(env))["message"]

    await env.follow_advice(FORCE_ROLLOUT)
    assert (version(env), await held(env)) == ("3.0", None)


@pytest.mark.parametrize("writes", range(3))
async def test_hold_survives_a_crash_after_the_rules_change(env, found, writes):
    found.assign("corp", "bob", "reader", "lab")
    readers = with_project(PROJECT | {"roles": [{"name": "reader"}, {"name": "member"}]})
    await env.edit(mappingSchemaVersion="3.0", mappings=readers)

    with suppress(Killed):
        await env.converge(Fence(writes + 1))
    await env.converge()

    assert (version(env), "reader" in repr(in_effect(env))) == ("1.0", True)


async def test_default_waits_for_hand_made_roles_and_names_the_line(env, found):
    found.assign("corp", "bob", "reader", "lab")

    await edit(env, mappingSchemaVersion=None)
    assert (version(env), (await held(env))["cause"]) == ("1.0", "RemovesAssignments")
    assert 'mappingSchemaVersion: "1.0"' in (await held(env))["message"]

    found.user_assignments.pop()
    await env.converge()
    assert (version(env), await env.reason("Ready")) == ("3.0", "AllReady")


async def test_default_keeps_running_projects_on_an_older_keystone(env, found):
    found.schemas.remove("3.0")

    await edit(env, mappingSchemaVersion=None, mappings=NARROWER)

    assert (version(env), await env.reason("MappingsReady")) == ("1.0", "MappingSchemaUnsupported")
    assert in_effect(env)["rules"][0]["local"][0]["projects"] == [PROJECT]


@pytest.mark.parametrize("has_schema_3", [True, False])
async def test_new_projects_never_give_permanent_roles_by_default(env, has_schema_3):
    if not has_schema_3:
        env.cloud.federated.schemas.remove("3.0")
    env.cloud.redirect = LOGIN_PAGE
    await env.add_keystone()

    await env.add_oidc("corp", mappings=with_project(PROJECT))
    await env.converge()

    expected = ("3.0", "MappingsApplied") if has_schema_3 else ("1.0", "MappingSchemaUnsupported")
    assert (version(env), await env.reason("MappingsReady")) == expected
    assert ("lab" in repr(in_effect(env))) is has_schema_3

    await edit(env, mappingSchemaVersion="1.0")
    assert ("lab" in repr(in_effect(env)), await env.reason("Ready")) == (True, "AllReady")


async def test_adoption_without_a_version_does_not_start_to_remove_roles(env):
    await env.add_keystone()
    populate(env.cloud, "OIDC")
    in_effect(env).update(schema_version="1.0", rules=with_project(PROJECT))
    before = objects(env.cloud)

    await adopt(env, "OIDC", mappings=with_project(PROJECT))

    assert (objects(env.cloud), (await held(env))["fields"]) == (before, ["spec.mappingSchemaVersion"])


async def test_default_moves_no_project_to_another_domain(env):
    env.cloud.add("shared")
    await adopt_with(env, "1.0", with_project(PROJECT, domain={"name": "shared"}))

    await edit(env, mappingSchemaVersion=None)

    assert (version(env), (await held(env))["cause"]) == ("1.0", "RemovesAssignments")

    await edit(env, mappings=with_project(PROJECT | {"domain": {"name": "corp"}}, domain={"name": "shared"}))
    assert version(env) == "3.0"
