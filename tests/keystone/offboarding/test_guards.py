"""Offboarding refuses the caller, the last administrator and service accounts, also when it cannot rule them out."""

import pytest
from tests.keystone.offboarding.small_cloud import DOMAIN, LAB, SERVICES, SYSTEM, Api, id_of, user, why_refused

from moorage.keystone.access.accounts import Source
from moorage.keystone.access.reader import Reader, read_account
from moorage.keystone.offboarding.roles import read_roles
from moorage.keystone.offboarding.service_accounts import has_bootstrap_roles


def assert_verdict(found, expected):
    assert expected in found if expected else found == ""


ALLOWED = ""
ADMIN = ("admin", SYSTEM)
LAST = "is the last administrator with system scope"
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
