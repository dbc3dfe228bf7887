"""Deleting a resource disables the user whom it created, until it returns. Any other user keeps their access."""

import pytest
from tests.fakes.pocketid.model import STATIC_OWNER

from moorage.core.meta import Key
from moorage.kube.resources import SECRETS
from moorage.pocketid.user.controller import CONTROLLER
from moorage.pocketid.user.retention import DISABLED_FOR
from moorage.runtime.late_requests import LateRequests

from .harness import harness, ready_status, tenant_harness
from .users import KIND, NAME, add_user, create_ready

ID = "0000000a-0000-4000-8000-000000000000"


@pytest.fixture
async def env(request, tmp_path):
    async with getattr(request, "param", harness)(tmp_path, CONTROLLER) as created:
        yield created


async def remove(env):
    """Delete the resource, and return the type and reason of the last event."""
    events = []
    await env.delete(KIND, NAME)
    await env.settle(NAME, events)
    assert await env.stored(KIND, NAME) is None
    return events[-1].type, events[-1].reason


async def apply_again(env, **spec):
    await env.create(KIND, NAME, **spec)
    await env.settle(NAME)
    return ready_status(await env.stored(KIND, NAME))


@pytest.mark.parametrize("env", [harness, tenant_harness], indirect=True)
@pytest.mark.parametrize("spec", [{}, {"userID": ID}, {"email": {"value": "ada@example.org"}}], ids=str)
async def test_user_is_disabled_until_the_resource_returns(env, spec):
    spec = {**spec, "customClaims": [{"key": "team", "value": "red"}]}
    user = await create_ready(env, **spec)

    for _ in range(2):
        assert await remove(env) == ("Normal", "Retained")
        assert user.settings["disabled"]
        assert ("team", "red") in user.claims

        assert await apply_again(env, **spec) == "True/Reconciled"
        assert (user.settings["disabled"], user.claims) == (False, [("team", "red")])


async def test_return_does_not_undo_an_emergency_disable(env):
    user = await create_ready(env)
    user.settings["disabled"] = True
    await remove(env)

    assert await apply_again(env) == "False/RestrictionKept"
    assert user.settings["disabled"]


async def test_backup_from_before_the_deletion_does_not_enable_the_user(env):
    user = await create_ready(env)
    user.settings["disabled"] = True
    user.claims = [(DISABLED_FOR, f"{env.namespace}/{NAME} {(await env.stored(KIND, NAME))['metadata']['uid']}")]

    assert ((await env.settle(NAME)).reason, user.settings["disabled"]) == ("RestrictionKept", True)


async def test_failed_enabling_is_repeated(env):
    user = await create_ready(env)
    await remove(env)

    await env.create(KIND, NAME)
    env.fake.faults.add("status", method="UPDATE", path="users/*", status=400)
    await env.reconcile_once(NAME)
    await env.settle(NAME)

    assert not user.settings["disabled"]


async def test_newcomer_with_a_leavers_name_does_not_get_the_account(env):
    user = await create_ready(env, email={"value": "lovelace@example.org"})
    await remove(env)

    assert await apply_again(env, email={"value": "yonath@example.org"}) == "False/AdoptionBlocked"
    assert user.settings["disabled"]


async def test_another_resource_does_not_get_the_account(env):
    user = await create_ready(env)
    await remove(env)

    await env.create(KIND, "other", username={"value": NAME})
    assert (await env.settle("other")).reason == "AdoptionBlocked"
    assert user.settings["disabled"]


async def test_manifest_cannot_write_the_mark(env):
    user = await create_ready(env, customClaims=[{"key": DISABLED_FOR, "value": "identity/boss"}])
    assert user.claims == []


@pytest.mark.parametrize("by", ["id", "annotation"])
async def test_adopted_user_is_only_released(env, by):
    user = add_user(env, NAME, "ada@example.org")
    await env.create(KIND, NAME, **({"userID": user.id} if by == "id" else {}))
    await env.annotate(KIND, NAME, adopt_user=str(by == "annotation").lower())
    await env.settle(NAME)
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"

    assert await remove(env) == ("Normal", "Retained")
    assert (user.settings["disabled"], user.claims) == (False, [])


async def test_user_whose_id_was_never_recorded_is_disabled(env):
    user = await create_ready(env)
    await env.set_status(KIND, NAME, userID=None, createdUserID=None)

    await remove(env)
    assert user.settings["disabled"]


async def test_user_of_a_successor_stays_enabled(env):
    user = await create_ready(env)
    await env.delete(KIND, NAME)
    await env.create(KIND, "successor", userID=user.id, username={"value": NAME})
    await env.settle("successor")

    await env.settle(NAME)
    assert (await env.stored(KIND, NAME), user.settings["disabled"]) == (None, False)


@pytest.mark.parametrize("fault", ["outage", "GET", "UPDATE"])
async def test_deletion_waits_until_the_user_is_disabled(env, fault):
    user = await create_ready(env)
    await env.set_instance_ready(up=fault != "outage")
    env.fake.faults.add("status", method=fault, path="users/*", status=403, times=-1)

    await env.delete(KIND, NAME)
    await env.reconcile_once(NAME)
    assert await env.stored(KIND, NAME) is not None

    env.fake.faults.clear()
    await env.set_instance_ready()
    await env.settle(NAME)
    assert (await env.stored(KIND, NAME), user.settings["disabled"]) == (None, True)


async def test_user_that_the_directory_has_taken_over_is_reported(env):
    user = await create_ready(env)
    env.fake.config["ldapEnabled"] = "true"
    user.ldap_id = "uid=ada"

    assert await remove(env) == ("Warning", "LeftBehind")
    assert user.claims == []


async def test_deletion_waits_for_the_operators_key(env):
    await create_ready(env)
    await env.client.delete(SECRETS, Key(env.namespace, "api-key"))

    await env.delete(KIND, NAME)
    assert (await env.reconcile_once(NAME)).reason == "APIClientNotReady"


async def test_orphan_is_released_during_an_outage(env):
    await create_ready(env, deletionPolicy="Orphan")
    await env.set_instance_ready(up=False)

    assert await remove(env) == ("Normal", "Retained")


async def test_deletion_finishes_if_the_user_is_gone(env):
    env.fake.store.delete_user((await create_ready(env)).id)

    assert await remove(env) == ("Normal", "Retained")


async def test_user_who_is_deleted_is_not_edited_first(env):
    user = await create_ready(env, deletionPolicy="Delete")
    user.settings["isAdmin"] = True
    await env.set_status(KIND, NAME, userID=None)

    assert await writes_of_a_deletion(env) == ["DELETE"]


async def test_another_claim_is_no_mark(env):
    add_user(env, NAME, "ada@example.org").claims = [("note", f"{env.namespace}/{NAME} uid")]

    assert await apply_again(env, customClaims=[]) == "False/AdoptionBlocked"


async def writes_of_a_deletion(env, *, expects_late_request=True):
    await env.delete(KIND, NAME)
    env.fake.journal.clear()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LateRequests, "may_arrive", lambda *_: expects_late_request)
        await env.reconcile_once(NAME)
    return [entry.verb for entry in env.fake.journal.writes()]


@pytest.mark.parametrize(
    ("spec", "drift", "is_repaired"),
    [
        ({"disabled": True}, {"disabled": False}, True),
        ({}, {"isAdmin": True}, True),
        ({}, {"firstName": "Other"}, False),
        ({"admin": True, "disabled": True}, {"firstName": "Other"}, False),
        ({"admin": True}, {"isAdmin": False}, False),
        ({}, {"disabled": True}, False),
    ],
    ids=str,
)
async def test_only_access_that_a_late_request_gave_an_orphan_is_removed(env, spec, drift, is_repaired):
    user = await create_ready(env, firstName={"value": "Ada"}, deletionPolicy="Orphan", **spec)
    user.settings |= drift
    assert await writes_of_a_deletion(env) == (["UPDATE"] if is_repaired else [])


async def test_orphaned_user_is_not_written(env):
    user = await create_ready(env, disabled=True, deletionPolicy="Orphan")
    user.settings["disabled"] = False
    assert await writes_of_a_deletion(env, expects_late_request=False) == []


@pytest.mark.parametrize("policy", ["Retain", "Orphan"])
async def test_user_that_could_not_be_read_again_is_not_written(env, policy):
    user = await create_ready(env, disabled=True, deletionPolicy=policy)
    user.settings["disabled"] = False
    env.fake.faults.add("status", method="GET", path="users/*", status=403, times=-1)
    assert await writes_of_a_deletion(env) == []


async def test_owner_of_the_operators_key_is_never_demoted(env):
    await create_ready(env)
    await env.set_status(KIND, NAME, userID=STATIC_OWNER, createdUserID=STATIC_OWNER)
    assert await writes_of_a_deletion(env) == []


@pytest.mark.parametrize("env", [tenant_harness], indirect=True)
async def test_untrusted_namespace_cannot_edit_an_administrator(env):
    user = await create_ready(env)
    user.settings["isAdmin"] = True
    assert await writes_of_a_deletion(env) == []
