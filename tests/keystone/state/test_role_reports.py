"""Every plan and apply reports a problem with roles once, for as long as it lasts."""

import json
from unittest.mock import AsyncMock

import pytest
from tests.keystone.plan import clouds
from tests.keystone.roles import as_never_adopted
from tests.keystone.state.harness import directory

from moorage.apiserver.patch import merge_patch
from moorage.app.state.file import read_state, write_state
from moorage.openstack.identity.client import Identity

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]
OWNS = {"spec": {"roleOwnership": "All"}}


@pytest.fixture(params=["LDAP", "OIDC"])
def backend(request):
    return directory if request.param == "LDAP" else lambda *roles: clouds.oidc("corp", roles=roles)


def grant_by_hand(site, name, *scope):
    cloud = site.cloud.federated
    [(*domain, group, _)] = cloud.grants
    grant = (*(scope or domain), group, cloud.role(name))
    cloud.grants.add(grant)
    return grant


async def assert_reported(site, reason):
    for _ in range(2):
        plan = json.loads(await site.change("plan", "-o", "json", status=1))
        assert ([item["reason"] for item in plan["blocked"]], plan["warnings"]) == ([reason], [])

        output = await site.change("apply", "--yes", status=1)
        assert (output.count("error:"), output.count("warning:")) == (1, 0), output


async def test_retained_role(site, backend):
    await site.apply(backend("member"))
    grant = grant_by_hand(site, "auditor")
    await site.apply(backend("member", "auditor"))
    state = read_state(site.state)
    for stored in state.backends:
        stored["status"]["applied"] = as_never_adopted(stored)
    write_state(site.state, state)
    site.declare(backend("member"))

    await assert_reported(site, "RoleRetained")

    site.cloud.federated.grants.remove(grant)
    await site.change("plan")


async def test_protected_role(site, backend):
    assert "new plan" not in await site.apply(merge_patch(backend("member"), OWNS))
    grant_by_hand(site, "admin", "system", "all")

    await assert_reported(site, "RoleProtected")


async def test_held_ownership(site, backend):
    await site.apply(backend("member"))
    grant_by_hand(site, "auditor", "system", "all")
    site.declare(merge_patch(backend("member"), OWNS))

    await assert_reported(site, "ChangeHeldBack")

    await site.run("force-rollout", "KeystoneIdentityBackend/corp")
    assert (await site.change("apply", "--yes")).count("delete role auditor of group staff on the system") == 1


async def test_domain_scoped_token(site, backend, monkeypatch):
    await site.apply(merge_patch(backend("member"), OWNS))
    holder = AsyncMock(return_value={"domain": {"id": site.cloud.domain_id("corp")}})
    monkeypatch.setattr(Identity, "own_holder", holder)

    await assert_reported(site, "RolesNotCompared")


async def test_users_role_is_a_warning(site, backend):
    await site.apply(merge_patch(backend("member"), OWNS))
    cloud = site.cloud.federated
    user = cloud.users["a" * 64] = {"id": "a" * 64, "name": "ann", "domain_id": site.cloud.domain_id("corp")}
    cloud.user_assignments.append({"user": user, "role": {"id": cloud.role("admin")}, "scope": {"system": {}}})

    for command in ("plan", "apply", "plan"):
        assert (await site.change(command)).count("UserRolesFound") == 1


async def test_lost_list_of_groups_is_a_warning(site, backend):
    await site.apply(backend("member"))
    site.declare(merge_patch(backend("member"), {"spec": {"groups": None}}))

    [warning] = json.loads(await site.change("plan", "-o", "json", status=None))["warnings"]
    assert "spec.groups:" in warning


async def test_role_on_a_deleted_project_is_no_change(site):
    cloud = site.cloud.federated
    project = cloud.project("lab", "default")
    roles = [{"role": "member", "project": {"name": "lab", "domainName": "Default"}}]
    await site.apply(merge_patch(directory(), {"spec": {"groups": [{"name": "staff", "roleAssignments": roles}]}}))

    del cloud.projects[project]
    cloud.grants.clear()
    cloud.project("lab", "default")

    assert "CUTS ACCESS" not in await site.change("apply", "--yes")
    assert site.roles == {"member"}
    assert project not in str(json.loads(site.state.read_text())["backends"])


async def test_plan_of_a_release_says_that_access_stays(site):
    await site.apply(merge_patch(directory("member"), {"spec": {"onDelete": "Release"}}))

    assert "keep their logins and roles" in await site.change("delete", "--dry-run")


async def test_plan_keeps_the_role_of_a_group_that_only_new_settings_find(site):
    await site.apply(directory("member"))
    site.cloud.directory_groups.clear()
    site.declare(merge_patch(directory("member"), {"spec": {"ldap": {"groups": {"treeDN": "ou=teams,dc=org"}}}}))

    assert "role member" not in await site.change("plan", status=4)


@pytest.mark.parametrize("edit", [{}, {"ldap": {"users": {"mailAttribute": "title"}}}])
async def test_plan_is_not_blocked_by_the_password_that_it_replaces(site, edit):
    site.cloud.directory_groups["2"] = "auditors"
    backend = clouds.with_roles(staff="member", auditors="reader")
    await site.apply(backend)
    site.cloud.bind_password = "rotated"
    site.declare(merge_patch(backend, {"spec": edit}), password="rotated")

    plan = await site.change("plan", status=4)

    assert "BLOCKED" not in plan
    assert "role " not in plan
    assert site.cloud.failed_binds == 1
    assert "The new plan" not in await site.change("apply", "--yes")
