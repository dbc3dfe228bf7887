"""With roleOwnership All, the spec alone says which roles the domain's groups have. Each `settle` restarts."""

from unittest.mock import AsyncMock

import pytest
from tests.fakes.keystone.strict import ADMIN_PROJECT
from tests.keystone.external.harness import BACKENDS
from tests.keystone.roles import STAFF, declare, forget_adoption, granted, group, opened, warnings

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.meta import key_of
from moorage.core.reclaim import RECLAIM
from moorage.openstack.identity.access import Access
from moorage.openstack.identity.client import Identity, IdentityError

pytestmark = pytest.mark.slow
MEMBER = group("staff", "member")
every_kind = pytest.mark.parametrize("env", ["Keystone", "API", "Files", "OIDC"], indirect=True)
both_sources = pytest.mark.parametrize("env", ["API", "OIDC"], indirect=True)


@pytest.fixture
async def env(request, tmp_path):
    kind = getattr(request, "param", "API")
    async with opened(tmp_path, "API" if kind == "OIDC" else kind) as env:
        await (env.attach("corp", "OIDC") if kind == "OIDC" else env.attach_groups("corp", [MEMBER]))
        await declare(env, MEMBER)

        env.type = "MappingsReady" if kind == "OIDC" else "RolesReady"
        env.domain = env.cloud.domain_id("corp")
        env.cloud.federated.role("admin")
        env.cloud.federated.projects[ADMIN_PROJECT] = {"id": ADMIN_PROJECT, "name": "admin", "domain_id": "default"}
        env.cloud.map_group(env.domain, "2")
        yield env


def id_of(table, name):
    return next(id for id, item in table.items() if item["name"] == name)


def by_hand(env, name, role, kind="domains", target=None):
    cloud = env.cloud.federated
    grant = (kind, target or env.domain, id_of(cloud.groups, name), id_of(cloud.roles, role))
    cloud.grants.add(grant)
    return grant


def give_user(env, id, role, scope, **user):
    cloud = env.cloud.federated
    cloud.users[id] = {"id": id, "name": "ann", "domain_id": "default", **user}
    cloud.user_assignments.append({"user": {"id": id}, "role": {"id": id_of(cloud.roles, role)}, "scope": scope})


async def own(env, *groups):
    await declare(env, *(groups or [MEMBER]), roleOwnership="All")


async def problem(env):
    await env.settle()
    return None if await env.reason("Ready") == "AllReady" else await env.reason(env.type)


async def force(env):
    await env.edit(annotations={FORCE_ROLLOUT: held_change_of(await env.get()).revision})


@every_kind
async def test_every_undeclared_role_of_the_domains_groups_is_revoked(env):
    await own(env)
    env.cloud.federated.groups["other"] = {"id": "other", "name": "other", "domain_id": "default"}
    kept = {*env.cloud.federated.grants, by_hand(env, "other", "member")}

    by_hand(env, "staff", "member", "domains inherited")
    by_hand(env, "staff", "member", "domains", "default")
    by_hand(env, "ops", "member", "projects", ADMIN_PROJECT)
    by_hand(env, "ops", "member", "system", "all")

    assert (await problem(env), env.cloud.federated.grants) == (None, kept)


@every_kind
async def test_turning_it_on_needs_consent_to_exactly_these_roles(env):
    by_hand(env, "ops", "member")
    await own(env)
    assert held_change_of(await env.get()).cause == "RevokesRoles"

    await force(env)
    by_hand(env, "ops", "member", "system", "all")
    assert (await problem(env), len(env.cloud.federated.grants)) == ("ChangeHeldBack", 3)

    await force(env)
    assert (await problem(env), granted(env)) == (None, {STAFF})


@pytest.mark.parametrize("type_", ["OIDC", "SAML"])
async def test_reclaimed_domain_needs_consent(tmp_path, type_):
    async with opened(tmp_path) as env:
        env.domain = env.cloud.add("corp")["id"]
        env.cloud.federated.groups["legacy"] = {"id": "legacy", "name": "legacy", "domain_id": env.domain}
        earlier = by_hand(env, "legacy", "member")
        await env.attach("corp", type_)
        await own(env)
        assert "ownsRoles" not in (await env.get())["status"]

        await env.edit(annotations={RECLAIM: env.domain})
        await env.settle()

        assert earlier in env.cloud.federated.grants
        assert held_change_of(await env.get()).cause == "RevokesRoles"


async def test_role_of_a_group_that_is_not_found_needs_consent(env):
    hidden = by_hand(env, "ops", "member")
    del env.cloud.federated.groups[hidden[2]]
    await own(env)
    assert await problem(env) == "ChangeHeldBack"

    await force(env)
    assert (await problem(env), hidden in env.cloud.federated.grants) == (None, True)  # it may be another domain's

    env.cloud.map_group(env.domain, "2")
    assert (await problem(env), granted(env)) == (None, {STAFF})


@pytest.mark.parametrize("env", ["OIDC"], indirect=True)
async def test_group_that_is_not_found_is_in_no_local_or_new_domain(env):
    del env.cloud.federated.groups[by_hand(env, "ops", "member")[2]]
    await env.attach_groups("new", [MEMBER])
    await env.edit("new", roleOwnership="All")
    await own(env)

    assert [(await env.get(name))["status"].get("ownsRoles") for name in ("corp", "new")] == [True, True]


async def test_role_that_was_protected_needs_consent_later(env):
    last = by_hand(env, "ops", "admin", "system", "all")
    await own(env)

    give_user(env, "successor", "admin", {"system": {"all": True}})
    assert (await problem(env), last in env.cloud.federated.grants) == ("ChangeHeldBack", True)


async def test_role_that_only_shared_its_names_with_an_entry_needs_consent_later(env):
    by_hand(env, "staff", "member", "projects", env.cloud.federated.project("lab", "default"))
    await own(env, {"name": "staff", "roleAssignments": [{"role": "member", "project": {"name": "lab"}}]})

    env.cloud.federated.project("lab", env.domain)
    assert await problem(env) == "ChangeHeldBack"
    assert "project 'lab' of domain 'Default'" in held_change_of(await env.get()).message


async def test_only_a_hand_made_role_is_revoked_with_a_warning(env):
    await own(env)
    by_hand(env, "ops", "member")
    await own(env, group("staff", "reader"))

    revocations = {("'ops'" in event.message, event.type) for event in env.events if event.reason == "RoleRevoked"}
    assert revocations == {(True, "Warning"), (False, "Normal")}


async def test_all_missing_names_are_reported_at_once(env):
    await declare(env, group("staff", "member", "membr"), group("osp", "member"))

    condition = await env.condition(env.type)
    assert condition["reason"] == "GroupNotFound"
    assert all(name in condition["message"] for name in ("'osp'", "'membr'"))


@both_sources
async def test_imported_role_is_revoked_without_a_record(env):
    by_hand(env, "ops", "member")
    await own(env, MEMBER, group("ops", "member"))
    assert await problem(env) is None

    lost = {"status": {"applied": {"groups": []}}}
    await env.client.patch(BACKENDS, key_of(await env.get()), lost, subresource="status")
    await own(env)

    assert granted(env) == {STAFF}


async def test_deletion_revokes_only_declared_roles(env):
    by_hand(env, "ops", "member")
    await own(env, MEMBER, group("ops", "member"))
    undeclared = by_hand(env, "ops", "reader")

    await env.delete()
    await env.settle()

    assert (await env.get(), env.cloud.federated.grants) == (None, {undeclared})


@both_sources
@pytest.mark.parametrize("ownership", [None, "All"])
async def test_extra_assignments_are_granted_and_revoked(env, ownership):
    cloud = env.cloud.federated
    before = set(cloud.grants)
    [(_, _, staff, member)] = before
    web = cloud.project("web", env.domain)
    own_member = cloud.role("member", domain=env.domain)
    extras = {
        ("system", "all", staff, member): {"system": True},
        ("domains", "default", staff, member): {"domainName": "Default"},
        ("domains inherited", env.domain, staff, member): {"domainName": "corp", "inherited": True},
        ("projects inherited", web, staff, member): {"project": {"name": "web"}, "inherited": True},
        ("projects", web, staff, own_member): {"project": {"name": "web"}, "roleDomain": "corp"},
    }

    entries = [{"role": "member", **entry} for entry in extras.values()]
    await declare(env, MEMBER | {"extraRoleAssignments": entries}, roleOwnership=ownership)
    assert (await problem(env), cloud.grants) == (None, before | extras.keys())

    [recorded] = (await env.get())["status"]["applied"]["groups"]
    assert len(recorded["grants"]) == 1  # an earlier release reads only this list

    await declare(env, MEMBER)
    assert (await problem(env), cloud.grants) == (None, before)


async def test_imported_role_survives_a_typo_and_a_renamed_group(env):
    imported = by_hand(env, "ops", "reader")
    await own(env, MEMBER, group("ops", "reader"))

    await own(env, MEMBER, group("osp", "reader"))
    assert held_change_of(await env.get()).cause == "SuspectedTypo"

    env.cloud.directory_groups["2"] = "operations"
    env.cloud.map_group(env.domain, "2")
    await own(env, MEMBER, group("ops", "reader"))
    assert imported in env.cloud.federated.grants


async def test_removal_of_an_imported_role_waits_for_no_other_hold(env):
    by_hand(env, "ops", "reader")
    await own(env, MEMBER, group("ops", "reader"))

    await declare(env, MEMBER, ldap={"users": {"idAttribute": "mail"}})

    assert (held_change_of(await env.get()).cause, granted(env)) == ("UnsafeEdit", {STAFF})


@both_sources
async def test_own_access_stays_until_it_has_another_source(env):
    await own(env)
    scope = {"project": {"id": ADMIN_PROJECT}}
    give_user(env, "colleague", "admin", scope)
    used = by_hand(env, "ops", "admin", "projects", ADMIN_PROJECT)
    env.cloud.memberships = (used[2],)
    assert (await problem(env), used in env.cloud.federated.grants) == ("RoleProtected", True)

    give_user(env, "administrator", "admin", scope)
    assert (await problem(env), granted(env)) == (None, {STAFF})


async def test_last_system_administrator_stays(env):
    await own(env)
    last = by_hand(env, "ops", "admin", "system", "all")
    give_user(env, "of-a-project", "admin", {"project": {"id": ADMIN_PROJECT}})
    give_user(env, "disabled", "admin", {"system": {"all": True}}, enabled=False)
    assert (await problem(env), last in env.cloud.federated.grants) == ("RoleProtected", True)

    await own(env, MEMBER | {"extraRoleAssignments": [{"role": "admin", "system": True}]})
    assert (await problem(env), last in env.cloud.federated.grants) == (None, False)


async def test_administrator_stays_while_a_successor_cannot_be_looked_up(env):
    await own(env)
    last = by_hand(env, "ops", "admin", "system", "all")
    give_user(env, "b" * 64, "admin", {"system": {"all": True}})
    env.cloud.fail("GET /v3/users/bbbb", 500, times=-1)

    assert (await problem(env), last in env.cloud.federated.grants) == ("RolesNotCompared", True)
    assert sum("/users/bbbb" in path for _, path, _ in env.cloud.requests) == 1


@both_sources
async def test_users_roles_are_only_reported(env):
    give_user(env, "a" * 64, "admin", {"system": {"all": True}}, domain_id=env.domain)
    await own(env)

    assert await problem(env) is None
    assert "'ann'" in warnings(env)["UserRolesFound"]
    assert [path for _, path, _ in env.cloud.writes() if "/users/" in path] == []


@both_sources
async def test_refused_or_partial_listing_is_not_clean(env, monkeypatch):
    await own(env)
    env.cloud.fail("GET /v3/role_assignments", 403, times=-1)
    assert await problem(env)

    env.cloud.failures.clear()
    assert await problem(env) is None

    monkeypatch.setattr(Identity, "own_holder", AsyncMock(return_value={"domain": {"id": env.domain}}))
    assert await problem(env) == "RolesNotCompared"


async def test_broken_directory_of_another_domain_gets_one_bind_and_delays_nothing(env):
    await own(env)
    env.cloud.lists_groups = True
    for id in ("0" * 64, "0" * 63 + "1"):
        env.cloud.federated.groups[id] = {"id": id, "name": id, "domain_id": "default"}
        by_hand(env, id, "member")
    env.cloud.fail("GET /v3/groups/0000", 500, times=-1)
    undeclared = by_hand(env, "ops", "member")

    assert [await problem(env), await problem(env)] == [None, None]
    assert undeclared not in env.cloud.federated.grants
    assert sum("/groups/0000" in path for _, path, _ in env.cloud.requests) == 1


@both_sources
async def test_role_that_was_never_adopted_is_reported_until_it_is_gone(env):
    earlier = by_hand(env, "ops", "member")
    await declare(env, MEMBER, group("ops", "member"))
    await forget_adoption(env)

    await declare(env, MEMBER)
    assert (await problem(env), earlier in env.cloud.federated.grants) == ("RoleRetained", True)

    env.cloud.federated.grants.remove(earlier)
    assert await problem(env) is None


@both_sources
async def test_stored_preexisting_role_is_adopted_while_it_is_declared(env):
    earlier = by_hand(env, "ops", "member")
    await declare(env, MEMBER, group("ops", "member"))
    await forget_adoption(env)
    assert (await problem(env), earlier in env.cloud.federated.grants) == (None, True)

    await declare(env, MEMBER)
    assert (await problem(env), granted(env)) == (None, {STAFF})


@both_sources
async def test_adopted_role_of_the_last_administrator_stays(env):
    last = by_hand(env, "ops", "admin", "system", "all")
    await declare(env, MEMBER, {"name": "ops", "extraRoleAssignments": [{"role": "admin", "system": True}]})

    await declare(env, MEMBER)
    assert (await problem(env), last in env.cloud.federated.grants) == ("RoleProtected", True)

    give_user(env, "successor", "admin", {"system": {"all": True}})
    assert (await problem(env), granted(env)) == (None, {STAFF})


async def test_only_an_adopted_admin_role_waits_for_the_list_of_assignments(env, monkeypatch):
    for role in ("admin", "reader"):
        by_hand(env, "ops", role)
    await declare(env, MEMBER, group("ops", "admin", "reader"))
    monkeypatch.setattr(Access, "assignments", AsyncMock(side_effect=IdentityError("GET /role_assignments", "failed")))

    await declare(env, MEMBER)

    assert (await problem(env), granted(env)) == ("RoleProtected", {STAFF, ("ops", "admin", "")})


async def test_each_retained_role_is_named_with_its_command(env):
    earlier = [by_hand(env, "ops", role) for role in ("member", "reader")]
    await declare(env, group("ops", "member", "reader"))
    await forget_adoption(env)
    await declare(env)

    message = (await env.condition(env.type))["message"]
    assert all(f"remove --group {id} --domain {domain} {role}" in message for _, domain, id, role in earlier)


async def test_project_in_the_wrong_domain_says_that_the_access_remains(env):
    env.cloud.federated.project("lab", "default")
    for domain in ("Default", "corp"):
        role = {"role": "member", "project": {"name": "lab", "domainName": domain}}
        await own(env, {"name": "staff", "roleAssignments": [role]})

    assert (await problem(env), granted(env)) == ("RoleOrProjectNotFound", {("staff", "member", "lab")})
    assert "access remains" in (await env.condition(env.type))["message"]
