"""Reading a directory's disabled flag is held back only if it would stop a service account or the last administrator."""

import pytest

from moorage.keystone.roles.last_administrator import essential_users
from moorage.openstack.identity.access import Access
from moorage.openstack.identity.errors import Forbidden, ServerFailed

SYSTEM = {"system": {"all": True}}
LAB = {"project": {"id": "lab"}}
SERVICES = {"project": {"id": "service"}}


def id_of(name):
    """A directory user's ID has 64 hexadecimal digits."""
    return name if name == "local" else name.encode().hex().ljust(64, "0")


def has(name, role, scope=SYSTEM):
    return {"user": {"id": id_of(name)}, "role": {"id": role}, "scope": scope}


class Keystone:
    """Everybody is in the domain `corp`, except `local` and `foreign`. The directory of `down` does not respond."""

    def __init__(self, *assignments, is_readable=True):
        self.assignments = assignments
        self.is_readable = is_readable
        self.access = Access(self)
        vars(self.access).update(assignments=self._assignments, roles=self._roles, find=self._find)

    async def _assignments(self):
        if not self.is_readable:
            raise Forbidden("GET /role_assignments", "refused")
        return self.assignments

    async def _roles(self, names):
        return {name: name for name in names}

    async def _find(self, _kind, id):
        return {"name": id, "enabled": True}

    async def pages(self, path, collection, query):
        assert path.endswith(f"/{collection}")
        return [{"id": query["name"]}] if path == "/projects" else []

    async def call(self, _method, path):
        id = path.removeprefix("/users/")
        name = id if id == "local" else bytes.fromhex(id).rstrip(b"\0").decode()
        if name == "down":
            raise ServerFailed(path, "failed")

        user = {"id": id, "name": name, "domain_id": "default" if name in ("local", "foreign") else "corp"}
        return {"user": user | ({"enabled": False} if name == "off" else {})}


def excluding(*disabled):
    async def excluded(names):
        assert names, "the directory is not searched without a reason"
        return [name for name in names if name in disabled]

    return excluded


CASES = {
    # The assignments, the accounts that the directory has disabled, and the essential ones among those.
    "the role service": ([has("nova", "service", LAB)], ["nova"], ["nova"]),
    "only the services' project": ([has("nova", "member", SERVICES)], ["nova"], ["nova"]),
    "a person who also uses that project": ([has("ann", "member", SERVICES), has("ann", "member", LAB)], ["ann"], []),
    "an enabled service account": ([has("nova", "service")], [], []),
    "an ordinary user": ([has("ann", "member", LAB)], ["ann"], []),
    "the last administrator": ([has("ann", "admin")], ["ann"], ["ann"]),
    "an administrator with a successor": ([has("ann", "admin"), has("bob", "admin")], ["ann"], []),
    "a local successor": ([has("ann", "admin"), has("local", "admin")], ["ann", "local"], []),
    "a successor with a lesser scope": ([has("ann", "admin"), has("bob", "admin", LAB)], ["ann"], ["ann"]),
    "two who leave together": ([has("bob", "admin"), has("ann", "admin")], ["ann", "bob"], ["ann", "bob"]),
    "another directory's account": ([has("foreign", "service")], ["foreign"], []),
    "an account that Keystone already refuses": ([has("off", "service")], ["off"], []),
    "a directory that is down": ([has("down", "service"), has("nova", "service")], ["nova"], ["nova"]),
    "many local accounts": ([*[has("local", "service")] * 50, has("nova", "service")], ["nova"], ["nova"]),
    "many ordinary users": ([*[has("ann", "member", LAB)] * 50, has("nova", "service")], ["nova"], ["nova"]),
}


@pytest.mark.parametrize(("assignments", "disabled", "essential"), CASES.values(), ids=CASES)
async def test_essential_users(assignments, disabled, essential):
    assert await essential_users(Keystone(*assignments), "corp", excluding(*disabled)) == essential


async def test_token_that_may_not_list_assignments_finds_none():
    keystone = Keystone(has("nova", "service"), is_readable=False)

    assert await essential_users(keystone, "corp", excluding("nova")) == []
