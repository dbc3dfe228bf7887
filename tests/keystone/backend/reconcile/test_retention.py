"""Deleting a federated backend ends the access of its users, and a returning backend restores it."""

from contextlib import suppress
from itertools import count

import pytest
from tests.crashpoints import Fence, Killed
from tests.keystone.clouds import open_cloud
from tests.keystone.external.harness import BACKENDS
from tests.keystone.stub_provider import ISSUER, StubProvider

from moorage.apiserver.patch import merge_patch
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.keystone.access.accounts import rules_in_effect
from moorage.keystone.backend_settings.mappings.exported import NOBODY
from moorage.keystone.types.backend import ADOPT

pytestmark = pytest.mark.slow
both_kinds = pytest.mark.parametrize("env", ["Keystone", "ExternalKeystone"], indirect=True)
both_modes = pytest.mark.parametrize("mode", ["Manage", "Adopt"])


@pytest.fixture
async def env(request, tmp_path):
    async with open_cloud(tmp_path, is_external=getattr(request, "param", "") != "Keystone") as opened:
        opened.provider = StubProvider()
        yield opened


def is_usable(user):
    return rules_in_effect(user) != (("password",),)


async def create(env, spec, name="staff", annotations=None):
    await env.create(BACKENDS, name, metadata={"annotations": annotations or {}}, spec=spec)
    await env.settle()


async def delete(env, name="staff"):
    await env.delete(name)
    await env.settle()
    assert await env.get(name) is None


async def attach(env, mode="Manage", **changes):
    """Bring the backend `staff` to Ready, and return its spec."""
    await env.attach("staff", "OIDC")
    spec = merge_patch((await env.get("staff"))["spec"], changes)
    spec["domain"]["mode"] = mode
    await env.delete("staff")
    if mode == "Adopt":
        env.cloud.add("staff")

    await create(env, spec)
    assert await env.reason("Ready", "staff") == "AllReady"
    return spec


@both_kinds
@both_modes
async def test_users_are_locked_and_return_with_their_backend(env, mode):
    spec = await attach(env, mode)
    found = env.cloud.federated
    ann, suspended, leaver = (found.log_in("staff", name) for name in ("ann", "suspended", "leaver"))
    found.users["a" * 32] = linked = ann | {"id": "a" * 32}
    ann["options"] = {"multi_factor_auth_rules": [["openid", "totp"]]}
    suspended["enabled"] = False

    await delete(env)
    assert [is_usable(user) for user in (ann, suspended, leaver, linked)] == [False, True, False, True]
    assert (found.providers["staff"]["enabled"], ann["enabled"], len(found.protocols)) == (False, True, 1)
    leaver["enabled"] = False

    await create(env, spec)
    assert await env.reason("Ready", "staff") == "AllReady"
    assert (found.providers["staff"]["enabled"], found.providers["staff"]["remote_ids"]) == (True, [ISSUER])
    assert (ann["options"]["multi_factor_auth_rules"], is_usable(leaver)) == ([["openid", "totp"]], False)

    await env.edit("staff", groups=[{"name": "staff"}])
    await env.settle()
    assert not found.granted()


@both_kinds
@both_modes
async def test_backend_with_other_user_ids_is_held_until_forced(env, mode):
    spec = await attach(env, mode)
    ann = env.cloud.federated.log_in("staff", "ann")
    role = env.cloud.federated.give(ann, "member")
    await delete(env)

    spec["mappings"][0]["local"][0]["user"]["name"] = "x-{0}"
    await create(env, spec, annotations={ADOPT: "true"})
    held = held_change_of(await env.get("staff"))
    assert (held.cause, is_usable(ann), env.cloud.federated.providers["staff"]["enabled"]) == (
        "AdoptionDiffers",
        False,
        False,
    )
    assert not env.cloud.federated.user_assignments

    await env.edit("staff", annotations={FORCE_ROLLOUT: held.revision})
    await env.settle()
    assert (await env.reason("Ready", "staff"), is_usable(ann)) == ("AllReady", True)
    assert env.cloud.federated.user_assignments == [role]


async def test_held_backend_deletes_no_retained_user(env):
    spec = await attach(env, "Adopt")
    env.cloud.federated.log_in("staff", "ann")
    await delete(env)

    await create(env, merge_patch(spec, {"oidc": {"protocolID": "mapped"}, "onDelete": "Delete"}))
    await delete(env)

    assert len(env.cloud.federated.users) == len(env.cloud.federated.providers) == 1


async def test_backend_of_another_domain_does_not_get_the_provider(env):
    spec = await attach(env)
    ann = env.cloud.federated.log_in("staff", "ann")
    await delete(env)

    await create(env, merge_patch(spec, {"domain": {"name": "other"}, "oidc": {"protocolID": "mapped"}}))

    assert (await env.reason("FederationObjectsReady", "staff"), is_usable(ann)) == ("ForeignFederationObject", False)


@both_kinds
async def test_issuer_is_free_for_another_backend(env):
    spec = await attach(env)
    await delete(env)

    await create(
        env, merge_patch(spec, {"domain": {"name": "other"}, "oidc": {"identityProviderName": "other"}}), "other"
    )

    assert await env.reason("Ready", "other") == "AllReady"


@both_kinds
@pytest.mark.parametrize("setting", [{"onDelete": "Delete"}, {"domain": {"deletionPolicy": "Delete"}}])
async def test_stated_deletion_leaves_no_direct_role(env, setting):
    await attach(env, "Adopt", **setting)
    found = env.cloud.federated
    found.user_assignments.append({"user": found.log_in("staff", "ann"), "role": {"id": "1"}, "scope": {"system": {}}})

    await delete(env)

    assert (found.providers, found.mappings, found.users, found.user_assignments) == ({}, {}, {}, [])


async def test_shared_provider_stays_enabled_and_admits_only_its_other_users(env):
    spec = await attach(env)
    found = env.cloud.federated
    found.protocols["staff", "saml2"] = {"id": "saml2", "mapping_id": "theirs"}
    ann, bob = found.log_in("staff", "ann"), found.log_in("staff", "bob", "saml2")

    await delete(env)
    assert (found.providers["staff"]["enabled"], found.providers["staff"]["remote_ids"]) == (True, [ISSUER])
    assert found.providers["staff"]["authorization_ttl"] is None
    assert (found.mappings["staff-mapping"]["rules"], is_usable(ann), is_usable(bob)) == (NOBODY, False, True)

    await create(env, spec)
    assert (await env.reason("Ready", "staff"), is_usable(ann)) == ("AllReady", True)


async def test_deletion_waits_until_the_users_are_locked(env):
    await attach(env)
    ann = env.cloud.federated.log_in("staff", "ann")
    env.cloud.fail("PATCH /v3/users", 500, times=1000)

    await env.delete("staff")
    await env.settle()
    assert await env.reason("Ready", "staff") == "FederationTeardownFailed"

    env.cloud.failures.clear()
    await env.settle()
    assert (await env.get("staff"), is_usable(ann)) == (None, False)


async def test_user_whom_keystone_protects_is_reported(env):
    await attach(env)
    env.cloud.federated.log_in("staff", "ann")
    env.cloud.fail("PATCH /v3/users", 403, times=1000)

    await delete(env)

    assert ("Warning", "FederatedUsersChanged") in [(event.type, event.reason) for event in env.events]


def access(env):
    found = env.cloud.federated
    return sorted(map(repr, found.user_assignments)), sorted(found.members)


def give_every_kind_of_role(env, user):
    found = env.cloud.federated
    project = {"id": "0" * 32}
    found.give(user, "member", project=project)
    found.give(user, "reader", project=project, **{"OS-INHERIT:inherited_to": "projects"})
    found.give(user, "reader", system={"all": True})
    found.give(user, "reader")
    found.members.add((next(iter(found.groups)), user["id"]))


def warnings(env, reason):
    return [event.message for event in env.events if (event.type, event.reason) == ("Warning", reason)]


@both_kinds
@pytest.mark.parametrize("ttl", [None, 0, 90])
async def test_roles_are_withdrawn_and_return(env, ttl):
    spec = await attach(env)
    found = env.cloud.federated
    found.providers["staff"]["authorization_ttl"] = ttl
    give_every_kind_of_role(env, found.log_in("staff", "ann"))
    before = access(env)

    await delete(env)
    assert (access(env), found.providers["staff"]["authorization_ttl"]) == (([], []), 1)

    await create(env, spec)
    assert (access(env), found.providers["staff"]["authorization_ttl"]) == (before, ttl)
    assert not env.cloud.services


async def test_user_who_is_disabled_meanwhile_regains_nothing(env):
    spec = await attach(env)
    leaver = env.cloud.federated.log_in("staff", "leaver")
    give_every_kind_of_role(env, leaver)

    await delete(env)
    leaver["enabled"] = False
    await create(env, spec)

    assert (access(env), env.cloud.services) == (([], []), {})


async def test_role_that_is_deleted_meanwhile_blocks_no_return(env):
    spec = await attach(env)
    found = env.cloud.federated
    gone = found.role("gone")
    ann = found.log_in("staff", "ann")
    found.give(ann, "gone")
    kept = found.give(ann, "member")

    await delete(env)
    del found.roles[gone]
    await create(env, spec)

    assert (await env.reason("Ready", "staff"), found.user_assignments) == ("AllReady", [kept])


async def test_other_users_keep_their_roles(env):
    await attach(env)
    found = env.cloud.federated
    found.providers["other"] = found.providers["staff"] | {"id": "other", "remote_ids": [], "description": ""}
    found.protocols["other", "openid"] = {"id": "openid", "mapping_id": "theirs"}
    found.mappings["theirs"] = {"id": "theirs", "rules": [{"remote": [{"type": "sub"}], "local": []}]}

    twice, foreign = found.log_in("staff", "twice"), found.log_in("other", "foreign")
    found.links.append(twice | {"idp_id": "other"})
    found.users["a" * 32] = local = twice | {"id": "a" * 32}
    for user in (twice, foreign, local):
        give_every_kind_of_role(env, user)
    before = access(env)

    await delete(env)

    assert (access(env), is_usable(twice)) == (before, True)


@pytest.mark.parametrize(("enabled", "rules"), [(False, [{"remote": [], "local": []}]), (True, NOBODY)])
async def test_link_that_admits_nobody_keeps_no_role(env, enabled, rules):
    await attach(env)
    found = env.cloud.federated
    found.providers["other"] = found.providers["staff"] | {"id": "other", "remote_ids": [], "enabled": enabled}
    found.protocols["other", "openid"] = {"id": "openid", "mapping_id": "theirs"}
    found.mappings["theirs"] = {"id": "theirs", "rules": rules}

    ann = found.log_in("staff", "ann")
    found.links.append(ann | {"idp_id": "other"})
    found.give(ann, "member")

    await delete(env)

    assert not found.user_assignments


@pytest.mark.parametrize("has_successor", [False, True])
async def test_last_administrator_keeps_their_access(env, has_successor):
    await attach(env)
    found = env.cloud.federated
    found.role("admin")
    boss = found.log_in("staff", "boss")
    role = found.give(boss, "admin", system={"all": True})
    if has_successor:
        found.users["a" * 32] = {"id": "a" * 32, "name": "sam", "domain_id": "default"}
        found.give(found.users["a" * 32], "admin", system={"all": True})

    await delete(env)

    is_spared = (role in found.user_assignments, is_usable(boss), bool(warnings(env, "RoleRetained")))
    assert is_spared == (not has_successor,) * 3


async def test_keys_through_another_users_trust_are_deleted(env):
    await attach(env)
    found = env.cloud.federated
    ann = found.log_in("staff", "ann")["id"]
    found.trusts = [
        {"id": "as-sam", "trustor_user_id": "sam", "trustee_user_id": ann, "impersonation": True},
        {"id": "as-ann", "trustor_user_id": "sam", "trustee_user_id": ann, "impersonation": False},
        {"id": "foreign", "trustor_user_id": "sam", "trustee_user_id": "robot", "impersonation": True},
    ]
    owners = (("sam", "as-sam"), (ann, "as-ann"), ("sam", "foreign"), ("sam", None), (ann, None))
    found.ec2_keys = [{"access": f"{user}-{trust}", "user_id": user, "trust_id": trust} for user, trust in owners]

    await delete(env)

    assert [key["trust_id"] for key in found.ec2_keys] == ["foreign", None, None]


@pytest.mark.parametrize(
    ("request_", "reason"), [("GET /v3/OS-TRUST", "FederatedUsersChanged"), ("DELETE .*/roles/", "RoleRetained")]
)
async def test_refusal_is_reported(env, request_, reason):
    await attach(env)
    env.cloud.federated.give(env.cloud.federated.log_in("staff", "ann"), "member")
    env.cloud.fail(request_, 403, times=1000)

    await delete(env)

    assert warnings(env, reason)


@pytest.mark.parametrize("request_", ["DELETE .*/roles/", "POST /v3/services", "GET /v3/groups/.*/users"])
async def test_deletion_waits_while_a_proxy_responds(env, request_):
    await attach(env)
    give_every_kind_of_role(env, env.cloud.federated.log_in("staff", "ann"))
    env.cloud.fail(request_, 404, times=1000, body="<html>Not Found</html>")

    await env.delete("staff")
    await env.settle()
    assert await env.reason("Ready", "staff") == "FederationTeardownFailed"

    env.cloud.failures.clear()
    await env.settle()
    assert (await env.get("staff"), access(env)) == (None, ([], []))


async def test_groups_are_read_by_user_if_users_are_fewer(env):
    await attach(env)
    found = env.cloud.federated
    found.groups["b" * 32] = {"id": "b" * 32, "name": "other", "domain_id": "default"}
    found.grants.add(("domains", "default", "b" * 32, next(iter(found.roles))))
    give_every_kind_of_role(env, found.log_in("staff", "ann"))
    env.cloud.fail("GET /v3/groups/.*/users", 500, times=1000)

    await delete(env)

    assert not found.members


async def test_records_of_a_former_provider_restore_nothing(env):
    spec = await attach(env)
    found = env.cloud.federated
    found.give(found.log_in("staff", "ann"), "member")
    await delete(env)

    for table in (found.users, found.providers, found.protocols, found.mappings):
        table.clear()
    await create(env, spec)
    found.log_in("staff", "ann")
    await delete(env)
    await create(env, spec)

    assert (await env.reason("Ready", "staff"), found.user_assignments) == ("AllReady", [])


async def test_deletion_during_a_return_withdraws_the_roles_again(env):
    spec = await attach(env)
    found = env.cloud.federated
    role = found.give(found.log_in("staff", "ann"), "member")
    await delete(env)

    env.cloud.fail("PATCH /v3/users", 500, times=1000)
    await create(env, spec)
    assert found.user_assignments == [role]

    env.cloud.failures.clear()
    await delete(env)
    assert not found.user_assignments

    await create(env, spec)
    assert (found.user_assignments, found.providers["staff"]["authorization_ttl"]) == ([role], None)


async def test_provider_that_an_earlier_release_retained_returns(env):
    spec = await attach(env)
    await delete(env)
    provider = env.cloud.federated.providers["staff"]
    provider["description"] = provider["description"].partition(";")[0]

    await create(env, spec)

    assert await env.reason("Ready", "staff") == "AllReady"


async def test_crash_after_any_write_loses_no_role(env):
    spec = await attach(env)
    give_every_kind_of_role(env, env.cloud.federated.log_in("staff", "ann"))
    before = access(env)

    for allowed in count():
        await env.delete("staff")
        crashes = [await crashes_after(env, allowed)]
        assert (await env.get("staff"), access(env)) == (None, ([], []))

        await env.create(BACKENDS, "staff", spec=spec)
        crashes.append(await crashes_after(env, allowed))
        assert (access(env), env.cloud.services) == (before, {})
        assert env.cloud.federated.providers["staff"]["authorization_ttl"] is None

        if not any(crashes):
            break


async def crashes_after(env, allowed):
    """Reconcile until a crash after so many writes, and then in a new operator. Return whether there was a crash."""
    fence = Fence(allowed)
    with suppress(Killed):
        await env.settle(fence=fence)

    await env.settle()
    return fence.killed.is_set()


async def test_requests_grow_only_with_the_changes(env):
    spec = await attach(env)
    found = env.cloud.federated
    for number in range(450):
        found.give(found.log_in("staff", f"user-{number}"), "member")

    env.cloud.requests.clear()
    await delete(env)
    assert env.cloud.count()["GET"] < 60
    assert len(env.cloud.services) == 3

    await create(env, spec)
    assert len(found.user_assignments) == 450


async def test_user_of_moorages_own_credential_keeps_their_access(env):
    await attach(env)
    found = env.cloud.federated
    own = found.log_in("staff", "operator")
    role = found.give(own, "member")
    env.cloud.user_id = own["id"]

    await delete(env)

    assert (found.user_assignments, is_usable(own)) == ([role], True)
    assert found.providers["staff"]["authorization_ttl"] is None
