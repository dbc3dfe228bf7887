"""A plan distinguishes every kind of role assignment, and gives the controllers the command's own identity."""

import json

import pytest

from moorage.app.plan.changes import describe
from moorage.app.plan.overlay import Overlay
from moorage.app.plan.transport import Reader
from moorage.app.state.other_roles import undeclared_roles
from moorage.core.meta import Key
from moorage.http.client import Call

DOMAIN = {"domain": {"id": "d"}}
PROJECT = {"project": {"id": "p"}}
INHERITED = {"OS-INHERIT:inherited_to": "projects"}
CASES = [
    ("/domains/d/groups/g/roles/r", DOMAIN, "domain corp", {"domainName": "corp"}),
    ("/projects/p/groups/g/roles/r", PROJECT, "project web in domain corp", {"project": {"name": "web"}}),
    ("/system/groups/g/roles/r", {"system": {"all": True}}, "the system", {"system": True}),
    (
        "/OS-INHERIT/domains/d/groups/g/roles/r/inherited_to_projects",
        DOMAIN | INHERITED,
        "every project below domain corp (inherited)",
        {"domainName": "corp", "inherited": True},
    ),
]
ASSIGNMENTS = [{"group": {"id": "g"}, "role": {"id": "r"}, "scope": scope} for _, scope, _, _ in CASES]
RESPONSES = {
    "/role_assignments": {"role_assignments": ASSIGNMENTS},
    "/domains": {"domains": [{"id": "d", "name": "corp"}]},
    "/domains/d": {"domain": {"id": "d", "name": "corp"}},
    "/projects/p": {"project": {"id": "p", "name": "web", "domain_id": "d"}},
    "/groups/g": {"group": {"id": "g", "name": "staff", "domain_id": "d"}},
    "/roles/r": {"role": {"id": "r", "name": "admin"}},
}


def reader(**token):
    return Reader("", token, lambda path, _query: RESPONSES[path])


def warnings(**spec):
    backend = {
        "metadata": {"name": "corp", "namespace": "default"},
        "spec": {"keystoneRef": {"name": "cloud"}, "type": "LDAP", "domain": {"name": "corp"}, **spec},
    }
    return list(undeclared_roles(reader(), [backend]))


@pytest.mark.parametrize(("path", "scope", "target"), [case[:3] for case in CASES])
def test_revocation_affects_one_assignment(path, scope, target):
    cloud = Overlay(reader())
    writes = []
    cloud.on_write = writes.append

    cloud.write("DELETE", path, {})

    remaining = cloud.get("/role_assignments", {})["role_assignments"]
    assert [item["scope"] for item in ASSIGNMENTS if item not in remaining] == [scope]
    change = describe(Key("default", "corp"), writes[0], cloud, domain="corp", held=False)
    assert change.title == f"role admin of group staff on {target}"


@pytest.mark.parametrize(("target", "omitted"), [case[2:] for case in CASES])
def test_only_the_undeclared_role_is_listed(target, omitted):
    declared = [{"role": "admin", **entry} for *_, entry in CASES if entry != omitted]

    role, advice = warnings(groups=[{"name": "Staff", "extraRoleAssignments": declared}])

    assert f"on {target} is not declared" in role
    assert ("--inherited" in role) == ("inherited" in omitted)
    assert "roleOwnership: All" in advice


def test_owner_of_all_roles_gets_no_list():
    assert warnings(roleOwnership="All") == []


@pytest.mark.parametrize("scope", [DOMAIN, PROJECT, {"system": {"all": True}}])
async def test_login_has_the_commands_user_and_scope(scope):
    token = {"user": {"id": "u", "OS-FEDERATION": {"groups": [{"id": "g"}]}}, **scope}
    login = Call("POST", "/auth/tokens", body=b'{"auth": {"identity": {"password": {}}}}')

    response = await Overlay(reader(**token)).server("").send(login, 1)

    assert token.items() <= json.loads(response.body)["token"].items()
