"""Offboarding refuses the caller, the last administrator and service accounts, also when it cannot rule them out."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from moorage.keystone.audit.api import Listing
from moorage.keystone.offboarding.accounts import read_account
from moorage.keystone.offboarding.guards import refusal
from moorage.keystone.offboarding.model import Source
from moorage.keystone.offboarding.reader import Reader
from moorage.keystone.offboarding.roles import read_roles
from moorage.keystone.offboarding.service_accounts import has_bootstrap_roles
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

        held = [("user", id, item["roles"]) for id, item in self.users.items()]
        held += [("group", name, roles) for name, roles in self.groups.items()]
        assignments = [
            {actor: {"id": id}, "role": {"id": role, "name": role}, "scope": {kind: {"id": target, "name": target}}}
            for actor, id, roles in held
            for role, (kind, target) in roles
        ]
        [(key, id)] = [item for item in query.items() if item[0].endswith(".id")]
        return [item for item in assignments if item.get(key.removesuffix(".id"), {}).get("id") == id]


def why_refused(api, name="leaver", allow_service_account=False, **changes):
    account = replace(read_account(api, id_of(name)), **changes)
    refused = refusal(api, account, allow_service_account=allow_service_account)
    return str(refused) if refused else ""


def assert_verdict(found, expected):
    assert expected in found if expected else found == ""


ALLOWED = ""
ADMIN = ("admin", SYSTEM)
LAST = "is the last administrator with system scope"
SUCCESSORS = {
    "nobody": (SYSTEM, [], LAST),
    "the caller": (SYSTEM, [user("caller", ADMIN)], ALLOWED),
    "a person": (SYSTEM, [user("next", ADMIN)], ALLOWED),
    "a person whose role implies admin": (SYSTEM, [user("next", ("owner", SYSTEM))], ALLOWED),
    "a member of a group": (SYSTEM, [user("next", groups=["admins"])], ALLOWED),
    "a person with another role": (SYSTEM, [user("caller", ("member", SYSTEM))], LAST),
    "a disabled person": (SYSTEM, [user("next", ADMIN, enabled=False)], LAST),
    "a person in a disabled domain": (SYSTEM, [user("next", ADMIN, domain_id="closed")], LAST),
    "a service account": (SYSTEM, [user("next", ADMIN, ("service", LAB))], LAST),
    "one among several that do not count": (
        SYSTEM,
        [user("tenant", ("admin", LAB)), user("former", ADMIN, enabled=False), user("next", ADMIN)],
        ALLOWED,
    ),
    "a project's administrator, for the system": (SYSTEM, [user("caller", ("admin", LAB))], LAST),
    "the system's administrator, for a project": (LAB, [user("next", ADMIN)], ALLOWED),
    "a project's administrator, for a project": (LAB, [user("next", ("admin", LAB))], ALLOWED),
    "the administrator of a disabled project": (LAB, [user("next", ("admin", CLOSED))], "with project scope"),
    "a domain's administrator, for a project": (LAB, [user("next", ("admin", DOMAIN))], "with project scope"),
    "a domain's administrator, for a domain": (DOMAIN, [user("next", ("admin", DOMAIN))], ALLOWED),
    "nobody, for a domain": (DOMAIN, [], "with domain scope"),
}


@pytest.mark.parametrize(("scope", "others", "expected"), SUCCESSORS.values(), ids=SUCCESSORS)
def test_administrator_is_replaced_by(scope, others, expected):
    api = Api(user("leaver", ("admin", scope)), *others, groups={"admins": [ADMIN]})

    assert_verdict(why_refused(api, allow_service_account=True), expected)


LEAVERS = {
    "a member": (user("leaver", ("member", LAB)), {}, ALLOWED),
    "a user without roles": (user("leaver"), {}, ALLOWED),
    "an administrator by implication": (user("leaver", ("owner", SYSTEM)), {}, LAST),
    "an administrator of a project and the system": (user("leaver", ("admin", LAB), ADMIN), {}, LAST),
    "a disabled administrator": (user("leaver", ADMIN, enabled=False), {}, ALLOWED),
    "the caller": (user("leaver"), {"user_id": id_of("leaver")}, "your own credentials"),
    **{
        f"the {party} of the caller's trust": (
            user("leaver"),
            {"trust_scoped": True, "trustor_user_id": "", "trustee_user_id": "", f"{party}_user_id": id_of("leaver")},
            "your own credentials",
        )
        for party in ("trustor", "trustee")
    },
    "a user whose roles cannot be read": (user("leaver"), {"unreadable": ["/role_assignments"]}, "may be the last"),
}


@pytest.mark.parametrize(("leaver", "options", "expected"), LEAVERS.values(), ids=LEAVERS)
def test_no_flag_overrides_the_refusal_of(leaver, options, expected):
    assert_verdict(why_refused(Api(leaver, **options), allow_service_account=True), expected)


@pytest.mark.parametrize(("disabled", "expected"), [(48, ALLOWED), (49, LAST)])
def test_search_for_a_successor_reads_at_most_fifty_accounts(disabled, expected):
    former = [user(f"former-{number}", ADMIN, ("manager", SYSTEM), enabled=False) for number in range(disabled)]
    tenants = [user(f"tenant-{number}", ("admin", LAB)) for number in range(5)]
    api = Api(user("leaver", ADMIN), *tenants, *former, user("next", ("owner", SYSTEM)))

    assert_verdict(why_refused(api), expected)
    assert len(api.read_users) == 1 + 50


SERVICE = "is a service account"
ACCOUNTS = {
    "the service role": (user("nova", ("service", LAB)), {}, SERVICE),
    "a role that implies it": (user("nova", ("agent", LAB)), {}, SERVICE),
    "a domain's own role of that name": (user("nova", ("SERVICE", LAB)), {}, SERVICE),
    "only the services' project": (user("nova", ("member", SERVICES), ("member", DOMAIN)), {}, SERVICE),
    "that project and another": (user("nova", ("member", SERVICES), ("member", LAB)), {}, ALLOWED),
    "the name of Heat's domain administrator": (user("heat_domain_admin"), {}, SERVICE),
    "that name in a directory": (user("heat_domain_admin"), {"source": Source.DIRECTORY}, ALLOWED),
    "the bootstrap name": (user("Admin"), {}, "bootstrap administrator"),
    "that name in another domain": (user("admin", domain_id="other"), {}, ALLOWED),
    "that name from a provider": (user("admin"), {"source": Source.FEDERATED}, ALLOWED),
    "the service role, but disabled": (user("nova", ("service", LAB), enabled=False), {}, ALLOWED),
    "the service role, but hidden by a filter": (
        user("nova", ("service", LAB), enabled=False),
        {"source": Source.MISSING},
        SERVICE,
    ),
}


@pytest.mark.parametrize(("account", "changes", "expected"), ACCOUNTS.values(), ids=ACCOUNTS)
def test_service_account_is_recognized_by(account, changes, expected):
    api = Api(account)

    assert_verdict(why_refused(api, account["name"], **changes), expected)
    assert why_refused(api, account["name"], allow_service_account=True, **changes) == ALLOWED


def test_account_whose_roles_cannot_be_read_may_be_a_service_account():
    api = Api(user("leaver"), user("caller", ADMIN), unreadable=[f"/users/{id_of('leaver')}/groups"])

    assert "may be a service account" in why_refused(api)


BOOTSTRAP = [ADMIN, ("admin", ("project", "admin"))]


@pytest.mark.parametrize(
    ("account", "expected"),
    [
        (user("root", *BOOTSTRAP), True),
        (user("root", *BOOTSTRAP, ("admin", LAB)), True),
        (user("root", ADMIN, ("member", ("project", "admin"))), False),
        (user("root", groups=["admins"]), False),
        (user("root", *BOOTSTRAP, domain_id="other"), False),
    ],
)
def test_bootstrap_assigns_its_roles_directly_to_a_local_user(account, expected):
    api = Api(account, groups={"admins": BOOTSTRAP})
    found = read_account(api, account["id"])

    assert has_bootstrap_roles(found, read_roles(Reader(api), found)) is expected


@pytest.mark.parametrize(
    ("path", "words"),
    [
        ("/roles", "the roles "),
        ("/groups/admins/users", "the administrators "),
        ("/role_inferences", "the implied roles "),
    ],
)
def test_refusal_names_the_list_that_could_not_be_read(path, words):
    api = Api(user("leaver", ADMIN), groups={"admins": [ADMIN]}, unreadable=[path])

    assert f"may be the last administrator, because {words}" in why_refused(api)
