"""Role ownership never revokes Moorage's own access, or that of the last administrator who can log in."""

import pytest

from moorage.keystone.roles.last_administrator import protected_of
from moorage.keystone.roles.state import Entry
from moorage.keystone.types.backend import AppliedGrant
from moorage.openstack.identity.access import Access, grant_in
from moorage.openstack.identity.client import NotFound
from moorage.openstack.identity.directory import Directory
from moorage.openstack.identity.errors import IncompleteList

SYSTEM = {"system": {"all": True}}
LAB = {"project": {"id": "lab"}}
OWN = {"project": {"id": "moorage"}}
BELOW_DOMAIN = {"domain": {"id": "default"}, "OS-INHERIT:inherited_to": "projects"}
IN_DIRECTORY = "a" * 64


def account(id, **fields):
    return {"id": id, "name": id, "domain_id": "default", **fields}


PERSON = account("person", enabled=True)
FORMER = [account(f"former-{number}", enabled=False) for number in range(50)]
OBJECTS = {
    "/roles/admin": {"role": {"id": "admin", "name": "admin"}},
    "/roles/member": {"role": {"id": "member", "name": "member"}},
    "/roles/local-admin": {"role": {"id": "local-admin", "name": "admin", "domain_id": "corp"}},
    "/projects/lab": {"project": {"id": "lab", "name": "lab", "enabled": True}},
    "/roles/service": {"role": {"id": "service", "name": "service"}},
    "/role_inferences": {"role_inferences": []},
    "/domains/default": {"domain": {"id": "default", "enabled": True}},
    "/projects/moorage": {"project": {"id": "moorage", "name": "moorage", "enabled": True}},
    "/projects/42": {"project": {"id": "42", "name": "Service", "enabled": True}},
    "/users/person": {"user": PERSON},
    "/users/person/groups": {"groups": []},
    "/users/cached": {"user": account("cached")},
    "/groups/staff/users": {"users": [*FORMER[1:], *FORMER[1:], PERSON]},
    "/groups/crowd/users": {"users": [*FORMER, PERSON]},
    "/groups/operators/users": {"users": [account("moorage")]},
    "/users/moorage/groups": {"groups": [{"id": "operators"}]},
}


class Identity:
    """A Keystone with OBJECTS. Its directory is down, it truncates the list of roles, and Moorage's token has this scope."""

    def __init__(self, scope=OWN, federated_groups=()):
        self.access, self.directory = Access(self), Directory(self)
        self.requests = []
        user = {"id": "moorage"}
        if federated_groups:
            user["OS-FEDERATION"] = {"groups": [{"id": id} for id in federated_groups]}
        self._holder = {"user": user, **scope}

    async def own_holder(self):
        self.requests.append("own token")
        return self._holder

    async def call(self, method, path):
        assert method == "GET"
        assert IN_DIRECTORY not in path, "the directory is down"
        self.requests.append(path)
        if path not in OBJECTS:
            raise NotFound(path, "not found")
        return OBJECTS[path]

    async def pages(self, path, collection, query):
        if path == "/roles":
            self.requests.append(path)
            if "name" not in query:
                raise IncompleteList(path, "truncated")
            return [item["role"] for item in OBJECTS.values() if item.get("role", {}).get("name") == query["name"]]
        return (await self.call("GET", path))[collection]


def group(id, scope=SYSTEM, role="admin"):
    return {"group": {"id": id}, "role": {"id": role}, "scope": scope}


def user(id, scope=SYSTEM, role="admin"):
    return {"user": {"id": id}, "role": {"id": role}, "scope": scope}


async def protected(undeclared, others=(), identity=None):
    """Return the assignments among `undeclared` that stay."""
    removed = {}
    for item in undeclared:
        role = item["role"]["id"]
        name = "Admin" if role.endswith("admin") else role
        removed[grant_in(item)] = Entry("name", item["group"]["id"], AppliedGrant(role=name, role_id=role))

    found = await protected_of(identity or Identity(), removed, [*undeclared, *others])
    return [item for item in undeclared if grant_in(item) in found]


SUCCESSORS = {
    # test_successors.py has the cases that also apply to offboarding.
    "a deleted user": (SYSTEM, [user("deleted")], False),
    "a deleted user whom Keystone has cached": (SYSTEM, [user("cached")], False),
    "a deleted group": (SYSTEM, [group("deleted")], False),
    "the fiftieth candidate": (SYSTEM, [group("staff")], True),
    "a later candidate": (SYSTEM, [group("crowd")], False),
    "a service account, with a truncated list of roles": (
        SYSTEM,
        [user("person"), user("person", LAB, "service")],
        False,
    ),
    "the administrator of the services' project": (LAB, [user("person", {"project": {"id": "42"}})], False),
    "a person whose project was just deleted": (
        SYSTEM,
        [user("person"), user("person", {"project": {"id": "x"}})],
        True,
    ),
    "a local user, while the directory is down": (
        SYSTEM,
        [user(IN_DIRECTORY), group(IN_DIRECTORY), user("person")],
        True,
    ),
}


@pytest.mark.parametrize(("scope", "others", "is_revoked"), SUCCESSORS.values(), ids=SUCCESSORS)
async def test_administrator_is_replaced_by(scope, others, is_revoked):
    last = group("old", scope)

    assert await protected([last], others) == ([] if is_revoked else [last])


async def test_undeclared_administrators_do_not_replace_each_other():
    undeclared = [group("staff"), group("old")]

    assert await protected(undeclared) == undeclared


async def test_system_and_project_roles_are_judged_apart():
    undeclared = [group("old", role="member"), group("old", LAB), group("old")]

    assert await protected(undeclared, [user("person", LAB)]) == [group("old")]


@pytest.mark.parametrize("role", ["member", "local-admin", "deleted-admin"])
async def test_role_that_makes_no_administrator_needs_no_successor(role):
    assert await protected([group("old", role=role)]) == []


MEMBER = group("operators", OWN, "member")
OWN_ACCESS = {
    "a role of its group on its project": (MEMBER, [], True),
    "an inherited role of its group": (group("operators", BELOW_DOMAIN, "member"), [], True),
    "a role of another group": (group("old", OWN, "member"), [], False),
    "a role on another project": (group("operators", LAB, "member"), [], False),
    "a role that it also has directly": (MEMBER, [user("moorage", OWN, "member")], False),
    "a role beside another of its own": (MEMBER, [user("moorage", OWN, "reader")], True),
    "a role beside its own admin role": (MEMBER, [user("moorage", OWN)], False),
    "a role beside its admin role elsewhere": (MEMBER, [user("moorage", LAB)], True),
    "a role beside someone else's admin role": (MEMBER, [user("person", OWN)], True),
}


@pytest.mark.parametrize(("undeclared", "others", "stays"), OWN_ACCESS.values(), ids=OWN_ACCESS)
async def test_moorage_keeps(undeclared, others, stays):
    assert await protected([undeclared], others) == ([undeclared] if stays else [])


async def test_moorage_keeps_the_roles_of_its_mapped_groups():
    mapped = group("mapped", OWN, "member")

    assert await protected([mapped], identity=Identity(federated_groups=["mapped"])) == [mapped]


async def test_inherited_role_does_not_reach_a_system_token():
    assert await protected([group("operators", BELOW_DOMAIN, "member")], identity=Identity(SYSTEM)) == []


async def test_moorages_own_role_replaces_a_projects_administrator_but_not_the_systems():
    own, of_project, of_system = group("operators", OWN), group("old", LAB), group("old")

    assert await protected([own, of_project, of_system]) == [own, of_system]


async def test_moorages_lesser_role_replaces_no_administrator():
    undeclared = [MEMBER, group("old", LAB)]

    assert await protected(undeclared) == undeclared


async def test_ordinary_removals_need_few_requests():
    idle, own, busy = Identity(), Identity(SYSTEM), Identity()

    await protected([], identity=idle)
    await protected([group("operators")], identity=own)
    await protected(
        [group("old"), group("older")], [group("staff"), *(user("person", on) for on in (SYSTEM, LAB, OWN))], busy
    )

    assert idle.requests == []
    assert own.requests == ["own token", "/users/moorage/groups"]
    assert busy.requests == [
        "own token",
        *["/roles"] * 3,
        "/role_inferences",
        "/users/person",
        "/domains/default",
        "/users/person/groups",
        "/projects/lab",
    ]


async def test_each_candidate_is_examined_once():
    identity = Identity()

    await protected([group("old", LAB)], [user("cached"), user("cached", LAB)], identity)

    assert identity.requests.count("/users/cached/groups") == 1
