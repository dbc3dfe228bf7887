"""Offboarding and role ownership agree on who can replace the last administrator."""

import pytest
from tests.keystone.offboarding.small_cloud import CLOSED, DOMAIN, LAB, SERVICES, SYSTEM, Api, id_of, user, why_refused

from moorage.keystone.roles.last_administrator import protected_of
from moorage.keystone.roles.state import Entry
from moorage.keystone.types.backend import AppliedGrant
from moorage.openstack.identity.access import Access, Grant, Scope
from moorage.openstack.identity.directory import Directory

ADMIN = ("admin", SYSTEM)
SUCCESSORS = {
    "nobody": (SYSTEM, [], False),
    "the caller": (SYSTEM, [user("caller", ADMIN)], True),
    "a person": (SYSTEM, [user("next", ADMIN)], True),
    "a person whose role implies admin": (SYSTEM, [user("next", ("owner", SYSTEM))], True),
    "a member of a group": (SYSTEM, [user("next", groups=["admins"])], True),
    "a person with another role": (SYSTEM, [user("caller", ("member", SYSTEM))], False),
    "a disabled person": (SYSTEM, [user("next", ADMIN, enabled=False)], False),
    "a person in a disabled domain": (SYSTEM, [user("next", ADMIN, domain_id="closed")], False),
    "a service account": (SYSTEM, [user("next", ADMIN, ("service", LAB))], False),
    "one among several that do not count": (
        SYSTEM,
        [user("tenant", ("admin", LAB)), user("former", ADMIN, enabled=False), user("next", ADMIN)],
        True,
    ),
    "a project's administrator, for the system": (SYSTEM, [user("caller", ("admin", LAB))], False),
    "the system's administrator, for a project": (LAB, [user("next", ADMIN)], True),
    "a project's administrator, for a project": (LAB, [user("next", ("admin", LAB))], True),
    "the administrator of a disabled project": (LAB, [user("next", ("admin", CLOSED))], False),
    "a domain's administrator, for a project": (LAB, [user("next", ("admin", DOMAIN))], False),
    "a domain's administrator, for a domain": (DOMAIN, [user("next", ("admin", DOMAIN))], True),
    "nobody, for a domain": (DOMAIN, [], False),
    "a disabled member of a group": (SYSTEM, [user("next", groups=["admins"], enabled=False)], False),
    "a group's member in a disabled domain": (SYSTEM, [user("next", groups=["admins"], domain_id="closed")], False),
    "a service account in a group": (SYSTEM, [user("next", ("service", LAB), groups=["admins"])], False),
    "a service account through its group": (SYSTEM, [user("next", ADMIN, groups=["agents"])], False),
    "an account with only the services' project": (SYSTEM, [user("next", ADMIN, ("member", SERVICES))], False),
    "the administrator of the services' project": (LAB, [user("next", ("admin", SERVICES))], False),
    "a person with that project and another": (LAB, [user("next", ("admin", SERVICES), ("member", LAB))], True),
    "Heat's domain administrator": (DOMAIN, [user("heat_domain_admin", ("admin", DOMAIN))], False),
}
pytestmark = [
    pytest.mark.parametrize(("scope", "others", "is_replaced"), SUCCESSORS.values(), ids=SUCCESSORS),
    pytest.mark.parametrize("role", ["admin", "owner"], ids=["admin", "implied admin"]),
]


class Identity:
    """The controllers' client for the same cloud."""

    def __init__(self, api):
        self.api = api
        self.access, self.directory = Access(self), Directory(self)

    async def own_holder(self):
        return {"user": {"id": id_of("caller")}, "project": {"id": "moorage"}}

    async def pages(self, path, collection, query):
        return self.api.read_list(path, collection, query).items

    async def call(self, _method, path):
        match path.split("/")[1:]:
            case ["users", _]:
                return self.api.get(path)
            case [collection, id]:
                return {collection[:-1]: {"id": id, "name": id, "enabled": id != "closed"}}
        return {"users": await self.pages(path, "users", {})}


def cloud(role, scope, others):
    groups = {"old": [(role, scope)], "admins": [ADMIN], "agents": [("agent", LAB)]}
    return Api(user("leaver", groups=["old"]), *others, groups=groups)


def test_offboarding(role, scope, others, is_replaced):
    why = why_refused(cloud(role, scope, others), allow_service_account=True)

    assert why == "" if is_replaced else f"is the last administrator with {scope[0]} scope" in why


async def test_role_ownership(role, scope, others, is_replaced):
    api = cloud(role, scope, others)
    removed = {Grant("old", role, Scope(*scope)): Entry("old", "old", AppliedGrant(role=role, role_id=role))}

    protected = await protected_of(Identity(api), removed, api.assignments())

    assert list(protected) == ([] if is_replaced else list(removed))
