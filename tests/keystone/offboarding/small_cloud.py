"""A Keystone in memory with a few users, for the tests of the guards."""

from dataclasses import replace
from types import SimpleNamespace

from moorage.keystone.access.api import Listing
from moorage.keystone.access.reader import read_account
from moorage.keystone.offboarding.guards import refusal
from moorage.openstack.identity.errors import Forbidden

SYSTEM = ("system", "all")
LAB, CLOSED, SERVICES = (("project", name) for name in ("lab", "closed", "Services"))
DOMAIN = ("domain", "default")
IMPLIED = {"owner": "manager", "manager": "admin", "agent": "service", "member": "reader"}


def id_of(name):
    """A local user's ID, unless the name says otherwise."""
    return name if name.startswith("ldap-") else name.encode().hex().rjust(32, "0")[-32:]


def user(name, *roles, groups=(), **fields):
    """Each role is a name and a scope."""
    return {"id": id_of(name), "name": name, "domain_id": "default", "roles": roles, "groups": groups, **fields}


class Api:
    """A Keystone with these users. The domain and the project `closed` are disabled."""

    def __init__(self, *users, groups=None, unreadable=(), **token):
        self.users = {item["id"]: item for item in (user("caller"), *users)}
        self.groups = groups or {}
        self.unreadable = unreadable
        self.read_users = []
        defaults = {"user_id": id_of("caller"), "trust_scoped": False, "domain_scoped": False}
        self.access = SimpleNamespace(**defaults | token)

    def get(self, path):
        _, collection, id, *_ = path.split("/")
        if collection == "users":
            self.read_users.append(id)
            return {"user": self.users[id]}

        assert collection in ("domains", "projects")
        return {collection[:-1]: {"enabled": False} if id == "closed" else {}}

    def read_list(self, path, collection, query):
        if path in self.unreadable:
            raise Forbidden(path, "forbidden")
        return Listing(self._list(path.split("/")[1:], query), is_complete=True)

    def _list(self, path, query):
        match path:
            case ["roles"]:
                return [{"id": name, "name": name.title()} for name in ("admin", "service", *IMPLIED)]
            case ["role_inferences"]:
                return [{"prior_role": {"id": prior}, "implies": [{"id": role}]} for prior, role in IMPLIED.items()]
            case ["users", id, "groups"]:
                return [{"id": name, "name": name} for name in self.users[id]["groups"]]
            case ["groups", name, "users"]:
                return [item for item in self.users.values() if name in item["groups"]]

        [(key, id)] = [item for item in query.items() if item[0].endswith(".id")]
        return [item for item in self.assignments() if item.get(key.removesuffix(".id"), {}).get("id") == id]

    def assignments(self):
        held = [("user", id, item["roles"]) for id, item in self.users.items()]
        held += [("group", name, roles) for name, roles in self.groups.items()]
        return [
            {actor: {"id": id}, "role": {"id": role, "name": role}, "scope": {kind: {"id": target, "name": target}}}
            for actor, id, roles in held
            for role, (kind, target) in roles
        ]


def why_refused(api, name="leaver", allow_service_account=False, **changes):
    account = replace(read_account(api, id_of(name)), **changes)
    refused = refusal(api, account, allow_service_account=allow_service_account)
    return str(refused) if refused else ""
