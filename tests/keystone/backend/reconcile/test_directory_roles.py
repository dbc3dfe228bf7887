"""Roles of directory groups, on a deployed Keystone and on both kinds of ExternalKeystone."""

from contextlib import suppress
from datetime import UTC, datetime, timedelta
from itertools import count

import pytest
from tests.crashpoints import Fence, Killed
from tests.keystone.clouds import GROUP_TREE
from tests.keystone.external import in_use
from tests.keystone.external.harness import BACKENDS, PROBE_AT
from tests.keystone.roles import STAFF, declare, granted, group, opened, warnings

from moorage.app.wait.obstacles import HOLD_SECONDS, hold_grace
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.meta import key_of
from moorage.core.spent_force import force_annotations
from moorage.keystone.backend.clients.ldap.result import Impact, ProbeResult
from moorage.keystone.backend.reconcile.adoption.preview import deletion_effects
from moorage.kube.resources import DEPLOYMENTS, SECRETS

KINDS = ("Keystone", "API", "Files")
OPS = ("ops", "reader", "")
every_kind = pytest.mark.parametrize("env", KINDS, indirect=True)


BOTH = [group("staff", "member"), group("ops", "reader")]


@pytest.fixture
async def env(request, tmp_path):
    """A Ready backend `corp` with the groups BOTH."""
    async with opened(tmp_path, getattr(request, "param", "API")) as env:
        await env.attach_groups("corp", BOTH)
        await env.settle()
        assert await env.reason("Ready") == "AllReady"

        env.cloud.requests.clear()
        env.events.clear()
        yield env


def group_requests(env):
    return [(method, path) for method, path, _ in env.cloud.requests if "/groups" in path and "/users/" not in path]


def grant_by_hand(env, local_id, role):
    domain = env.cloud.domain_id("corp")
    (role_id,) = (id for id, item in env.cloud.federated.roles.items() if item["name"] == role)
    env.cloud.federated.grants.add(("domains", domain, env.cloud.map_group(domain, local_id), role_id))


async def delivered(env):
    """Anything whose change would restart Keystone."""
    resource = ("cloud-domains", SECRETS) if env.is_external else ("keystone", DEPLOYMENTS)
    found = await env.get(*resource)
    return found and found["metadata"]["resourceVersion"]


@every_kind
async def test_edits_change_only_role_assignments(env):
    before = await delivered(env)
    assert granted(env) == {STAFF, OPS}
    assert await env.reason("RolesReady") == "RolesAssigned"

    await env.settle()
    assert env.cloud.writes() == []

    env.cloud.federated.project("web", "default")
    on_project = {"role": "member", "project": {"name": "web", "domainName": "Default"}}
    await declare(env, {"name": "staff", "roleAssignments": [on_project]})
    assert granted(env) == {("staff", "member", "web")}
    assert await env.reason("Ready") == "AllReady"

    await declare(env)
    status = (await env.get())["status"]
    assert granted(env) == set()
    assert "applied" not in status
    assert "RolesReady" not in {item["type"] for item in status["conditions"]}
    assert all("/roles/" in path for _, path, _ in env.cloud.writes())
    assert await delivered(env) == before

    env.cloud.requests.clear()
    await env.settle()
    assert [path for _, path, _ in env.cloud.requests if path.startswith(("/v3/groups", "/v3/role"))] == []


async def test_only_a_declared_assignment_is_adopted(env):
    grant_by_hand(env, "1", "reader")
    grant_by_hand(env, "2", "member")
    await declare(env, group("staff", "member", "reader"))

    await declare(env)

    assert granted(env) == {("ops", "member", "")}
    assert await env.reason("Ready") == "AllReady"


async def test_removal_revokes_after_a_lost_status(env):
    await env.client.patch(BACKENDS, key_of(await env.get()), {"status": {"applied": None}}, subresource="status")
    await env.settle()

    await declare(env)

    assert granted(env) == set()


async def test_assignment_that_the_backend_had_to_restore_is_its_own(env):
    grant_by_hand(env, "1", "reader")
    await declare(env, group("staff", "reader"))
    env.cloud.federated.grants.clear()
    await env.settle()
    assert granted(env) == {("staff", "reader", "")}

    await declare(env)

    assert granted(env) == set()


async def test_missing_names_are_reported_and_delay_nothing_else(env):
    await declare(env, group("typo", "member"), group("staff", "reader", "nonexistent"))

    ready = await env.condition("Ready")
    assert (ready["status"], await env.reason("RolesReady")) == ("False", "GroupNotFound")
    assert "'typo'" in ready["message"]
    assert granted(env) == {("staff", "reader", "")}
    assert ("POST", "/v3/groups") not in group_requests(env)

    env.cloud.directory_groups["3"] = "typo"
    await env.settle()
    assert await env.reason("RolesReady") == "RoleOrProjectNotFound"
    assert ("typo", "member", "") in granted(env)


MISSPELT = {
    "group": group("staf", "member"),
    "role": group("staff", "membre"),
    "project": {"name": "staff", "roleAssignments": [{"role": "member", "project": {"name": "absent"}}]},
}


@pytest.mark.parametrize("typo", MISSPELT)
async def test_misspelt_name_holds_only_the_assignment_that_it_replaces(env, typo):
    await declare(env, group("staff", "member"), group("ops", "member"))

    await declare(env, MISSPELT[typo])

    assert granted(env) == {STAFF}
    assert await env.reason("Ready") == "NotAllReady"
    assert hold_grace(await env.get(), after_change=False) == HOLD_SECONDS

    await env.edit(annotations={FORCE_ROLLOUT: held_change_of(await env.get()).revision})
    await env.settle()
    assert granted(env) == set()


@every_kind
async def test_unrelated_missing_group_with_the_same_role_delays_no_removal(env):
    await declare(env, group("staff", "member"), group("ops", "member"))

    await declare(env, group("staff", "member"), group("auditors-2027", "member"))

    assert granted(env) == {STAFF}
    assert held_change_of(await env.get()) is None
    assert await env.reason("RolesReady") == "GroupNotFound"


async def test_misspelt_group_with_another_role_delays_no_removal(env):
    await declare(env, group("staff", "member"), group("ops", "member"))

    await declare(env, group("staff", "member"), group("opss", "reader"))

    assert granted(env) == {STAFF}


@pytest.mark.parametrize(("typo", "name"), [("group", "staf"), ("role", "membre"), ("project", "absent")])
async def test_hold_names_the_misspelt_word_first(env, typo, name):
    await declare(env, MISSPELT[typo])

    first_quoted = held_change_of(await env.get()).message.split("'")[1]
    assert first_quoted == name


@every_kind
async def test_suspected_typo_stays_held_until_its_entry_is_removed(env):
    await declare(env, MISSPELT["group"])
    env.cloud.fail("GET /v3/groups", 500, times=-1)
    await env.settle()
    env.cloud.failures.clear()
    await env.settle()
    assert granted(env) == {STAFF}

    await declare(env)

    assert granted(env) == set()
    assert not {"heldChange", "rejections"} & (await env.get())["status"].keys()


@every_kind
@pytest.mark.parametrize("user_filter", ["(good=*)", "(nobody=*)"])
async def test_misspelt_name_is_held_beside_an_edit_of_the_settings(env, user_filter):
    works = env.probe
    empty = ProbeResult("True", "DirectoryAnswers", "no users", Impact.NO_USERS)
    env.probe = lambda target: empty if "nobody" in target.query else works(target)

    await declare(env, MISSPELT["group"], ldap={"users": {"filter": user_filter}})

    assert granted(env) == {STAFF}
    assert "SuspectedTypo" in {item.cause for item in held_change_of(await env.get()).each}


async def test_forced_typo_is_held_again_when_it_returns(env):
    await declare(env, MISSPELT["role"])
    stored = await env.get()
    annotations = force_annotations(stored, held_change_of(stored).revision)
    await env.client.patch(BACKENDS, key_of(stored), {"metadata": {"annotations": annotations}})
    await env.settle()
    assert granted(env) == set()

    await declare(env, *BOTH)
    await declare(env, MISSPELT["role"])

    assert STAFF in granted(env)
    assert held_change_of(await env.get()).cause == "SuspectedTypo"


async def test_name_that_was_missing_before_delays_no_removal(env):
    await declare(env, *BOTH, MISSPELT["group"])

    await declare(env, MISSPELT["group"])

    assert granted(env) == set()


async def test_misspelt_role_of_a_provider_is_held(env):
    await env.delete()
    await env.attach("acme", "OIDC")
    await env.settle()

    await env.edit("acme", groups=[MISSPELT["role"]])
    await env.settle()

    assert granted(env) == {STAFF}
    assert held_change_of(await env.get("acme")).cause == "SuspectedTypo"


@every_kind
async def test_held_password_delays_no_revocation(env):
    works = env.probe
    refused = ProbeResult("False", "BindFailed", "invalid credentials", Impact.REJECTED)
    env.probe = lambda target: refused if target.password.reveal() == "next" else works(target)
    await env.secret("bind", password="next")
    await env.settle()

    await declare(env, group("staff", "member"))

    assert await env.reason("ConfigProjected") == "ChangeHeldBack"
    assert granted(env) == {STAFF}


async def test_group_that_disappears_keeps_its_roles_until_its_entry_is_removed(env):
    del env.cloud.directory_groups["2"]
    await env.settle()
    assert (await env.reason("RolesReady"), granted(env)) == ("GroupNotFound", {STAFF, OPS})

    await declare(env, BOTH[0])
    assert (await env.reason("Ready"), granted(env)) == ("AllReady", {STAFF})


@pytest.mark.parametrize(("in_directory", "declared"), [("operators", "operators"), ("ops", "OPS")])
async def test_group_keeps_its_record_under_another_name(env, in_directory, declared):
    env.cloud.directory_groups["2"] = in_directory
    await declare(env, BOTH[0], group(declared, "reader"))
    assert (await env.reason("Ready"), env.cloud.writes()) == ("AllReady", [])

    await declare(env, BOTH[0])
    assert granted(env) == {STAFF}


async def test_roles_move_to_the_group_that_has_the_name_now(env):
    env.cloud.directory_groups |= {"2": "former-ops", "3": "ops"}
    env.cloud.map_group(env.cloud.domain_id("corp"), "2")

    await env.settle()

    assert (await env.reason("Ready"), granted(env)) == ("AllReady", {STAFF, OPS})
    assert len(env.cloud.federated.grants) == 2


async def test_second_group_of_the_same_name_gets_nothing(env):
    env.cloud.directory_groups = {"0": "OPS", **env.cloud.directory_groups}

    await env.settle()

    assert (await env.reason("RolesReady"), env.cloud.writes()) == ("GroupAmbiguous", [])


async def test_assignment_stays_while_another_entry_leads_to_it(env):
    env.cloud.federated.project("web", env.cloud.domain_id("corp"))
    short = {"role": "member", "project": {"name": "web"}}
    long = {"role": "member", "project": {"name": "web", "domainName": "CORP"}}
    await declare(env, {"name": "staff", "roleAssignments": [short, long]})
    env.cloud.requests.clear()

    await declare(env, {"name": "staff", "roleAssignments": [long]})

    assert (granted(env), env.cloud.writes()) == ({("staff", "member", "web")}, [])


@every_kind
async def test_held_edit_delays_grants_but_not_revocations(env):
    await declare(env, group("staff", "member", "reader"), ldap={"groups": {"idAttribute": "entryUUID"}})

    assert await env.reason("ConfigProjected") == "ChangeHeldBack"
    assert await env.reason("RolesReady") == "WaitingForConfigProjection"
    assert granted(env) == {STAFF}
    assert [method for method, _ in group_requests(env)] == ["DELETE"]


async def test_no_group_is_looked_up_before_the_file_is_installed(tmp_path):
    async with opened(tmp_path, "Files") as env:
        await env.attach_groups("corp", BOTH)
        env.cloud.files.clear()
        await env.settle()

        assert await env.reason("RolesReady") == "WaitingForConfigProjection"
        assert "ConfigurationIgnored" in (await env.condition("Ready"))["message"]
        assert group_requests(env) == []


@pytest.mark.parametrize("env", ["Keystone", "Files"], indirect=True)
@pytest.mark.parametrize("fault", ["silent", "rejected"])
async def test_keystone_is_not_asked_while_the_probe_warns(env, fault):
    later = datetime.now(UTC) + timedelta(hours=1)
    results = {
        "silent": ProbeResult("False", "AddressUnreachable", "no response", silent=(env.directory_url(),)),
        "rejected": ProbeResult("False", "BindFailed", "invalid credentials", Impact.REJECTED, 1, later),
    }
    env.probe = lambda _target: results[fault]
    await env.settle()
    assert await env.reason("RolesReady") == "RolesAssigned"

    await declare(env, BOTH[0])

    assert await env.reason("RolesReady") == "WaitingForDirectory"
    assert "pending" in (await env.condition("Ready"))["message"]
    assert group_requests(env) == []


async def test_failed_lookup_revokes_nothing_and_backs_off(env):
    env.cloud.fail("GET /v3/groups", 500, times=-1)

    async with env.operator() as converge:
        await converge()
        await converge()
        assert (len(group_requests(env)), granted(env)) == (1, {STAFF, OPS})
        assert await env.reason("Ready") == "AllReady"
        assert "WaitingForDirectory" in warnings(env)

        for minutes, attempts in ((6, 2), (12, 2), (42, 3)):
            env.elapsed = timedelta(minutes=minutes)
            await converge()
            assert len(group_requests(env)) == attempts

        env.cloud.failures.clear()
        await env.edit(annotations={PROBE_AT: "now"})
        await converge()
        assert len(group_requests(env)) == 3 + 2 * len(BOTH)  # clearing the stored refusal takes a second round


@pytest.mark.parametrize(("status", "is_retried"), [(500, False), (502, True)])
async def test_only_a_possible_failed_bind_pauses_lookups_through_a_restart(env, status, is_retried):
    env.cloud.fail("GET /v3/groups", status, times=-1)
    async with env.operator() as converge:
        await converge()
        env.cloud.requests.clear()
        await converge()
        assert bool(group_requests(env)) == is_retried

    await env.converge()
    assert bool(group_requests(env)) == is_retried


async def test_removal_is_applied_although_a_lookup_fails(env):
    env.cloud.fail("GET /v3/groups", 500, times=-1)

    await declare(env, BOTH[0])

    assert granted(env) == {STAFF}
    assert (await env.condition("Ready"))["status"] == "False"


@pytest.mark.parametrize(
    ("refused", "reason"), [("DELETE .*/roles/", "IdentityAPIError"), ("GET /v3/domains/", "DomainNotReady")]
)
async def test_removal_that_keystone_refuses_is_pending(env, refused, reason):
    env.cloud.fail(refused, 403, times=-1)

    await declare(env)

    assert (await env.reason("RolesReady"), granted(env)) == (reason, {STAFF, OPS})
    assert "pending" in (await env.condition("Ready"))["message"]


@pytest.mark.slow
@pytest.mark.parametrize("env", ["Keystone"], indirect=True)
async def test_successor_ends_up_owning_the_assignment_that_both_declare(env):
    await env.delete()
    ldap = {"url": env.directory_url(), "groups": GROUP_TREE}
    domain = {"name": "corp", "mode": "Adopt"}
    await env.add_ldap("next", keystoneRef=env.reference, domain=domain, ldap=ldap, groups=BOTH[:1])
    await env.settle()
    assert (await env.get(), granted(env)) == (None, {STAFF})

    await env.edit("next", groups=None)
    await env.settle()
    assert granted(env) == set()


@pytest.mark.parametrize("env", ["Keystone", "API"], indirect=True)
async def test_deletion_revokes_without_the_directory(env):
    grant_by_hand(env, "1", "reader")
    env.cloud.directory_is_down = True
    assert any(effect.startswith("revokes") for effect in deletion_effects(await env.get()))

    await env.delete()
    await env.settle()

    assert (await env.get(), granted(env)) == (None, {("staff", "reader", "")})


@pytest.mark.parametrize("env", ["Files"], indirect=True)
async def test_deletion_waits_for_the_directory_while_the_file_is_installed(env):
    await env.edit(onDelete="Delete")
    env.cloud.bind_password = "rotated"
    await env.delete()
    await env.settle()
    assert "waiting to revoke 2 role assignments" in (await env.condition("Ready"))["message"]
    await env.settle()
    assert env.cloud.failed_binds == 1

    env.cloud.files.clear()
    await env.edit(annotations={PROBE_AT: "uninstalled"})
    await env.settle()
    assert (await env.get(), granted(env)) == (None, set())


@pytest.mark.parametrize("env", ["Keystone"], indirect=True)
async def test_deletion_without_the_admin_password_names_the_roles_that_stay(env):
    await env.delete("keystone-admin", SECRETS)
    await env.delete()
    await env.settle()

    assert await env.get() is None
    assert "group 'staff'" in warnings(env)["RoleRetained"]


@pytest.mark.parametrize(("policy", "left"), [("Release", {STAFF, OPS}), ("Restore", {OPS}), ("Delete", {OPS})])
async def test_deletion_of_an_adopted_directory(tmp_path, policy, left):
    async with opened(tmp_path) as env:
        in_use.populate(env.cloud, "LDAP")
        env.cloud.configs[in_use.DOMAIN]["ldap"] |= {
            "group_tree_dn": GROUP_TREE["treeDN"],
            "group_name_attribute": "cn",
        }
        grant_by_hand(env, "2", "reader")
        await in_use.adopt(env, "LDAP", ldap={"groups": GROUP_TREE}, groups=BOTH)
        assert granted(env) == {STAFF, OPS}

        await in_use.remove(env, onDelete=policy)

        assert granted(env) == left


@pytest.mark.slow
async def test_no_crash_leaves_an_assignment_behind(env):
    for allowed in count():
        await declare(env)
        assert granted(env) == set(), allowed

        await env.edit(groups=BOTH)
        fence = Fence(allowed)
        with suppress(Killed):
            await env.converge(fence)
        if not fence.killed.is_set():
            break
        if granted(env):
            assert await env.reason("RolesReady") == "AssigningRoles"

    assert allowed > len(BOTH)


async def test_adopted_provider_revokes_a_removed_role(tmp_path):
    async with opened(tmp_path) as env:
        env.cloud.federated.roles.clear()
        env.cloud.federated.role("member")
        in_use.populate(env.cloud, "OIDC")
        await in_use.adopt(env, "OIDC")
        assert STAFF in granted(env)

        await env.edit(groups=None)
        await env.converge()

        assert STAFF not in granted(env)


async def test_provider_that_lost_its_status_still_revokes(tmp_path):
    async with opened(tmp_path) as env:
        await env.attach("corp", "OIDC")
        await env.settle()
        stored = await env.get()
        await env.client.patch(BACKENDS, key_of(stored), {"status": {"applied": None}}, subresource="status")
        await env.settle()

        await declare(env)

        assert granted(env) == set()
