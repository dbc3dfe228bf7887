"""Admission refuses a rule with which a claim can reach the cloud's own accounts, groups or admin role."""

from datetime import UTC, datetime

import pytest
from tests.keystone.backend.rules import SUB, USER, among, backend, member, outside, project, rule
from tests.keystone.external.federated import oidc
from tests.keystone.roles import group

from moorage.keystone.backend.admission import ADMISSION
from moorage.keystone.backend_settings.mappings import open_claims
from moorage.keystone.mapping.dangers import open_choices
from moorage.schema.review import Review, to_verdict

DEFAULT = {"name": "Default"}
CORP = {"name": "corp"}
GROUPS = {"type": "groups"}
EVERYTHING = {"regex": True, "whitelist": ["^.*$"]}


def local_user(domain=DEFAULT, **fields):
    return {"user": {"type": "local", "domain": domain, **(fields or {"name": "{0}"})}}


def groups_of(domain):
    return {"groups": "{0}", "domain": domain}


def judged(given, groups=None):
    found = to_verdict(open_claims.check(backend([given], groups).spec))
    paths = [error.path for error in found.errors], [text.partition(":")[0] for text in found.warnings]
    return tuple([path.removeprefix("spec.mappings[0].") for path in each] for each in paths)


REFUSED = {
    "a user of Default": (rule(local_user(), SUB), "user.name"),
    "a user of the domain with the ID default": (rule(local_user({"id": "default"}), SUB), "user.name"),
    "a user of any domain": (rule(local_user({"name": "{1}"}), SUB, GROUPS), "user.name"),
    "a user by ID": (rule(local_user(CORP, id="{0}"), SUB), "user.id"),
    "a user from two claims": (rule(local_user(name="{0}{1}"), SUB, GROUPS), "user.name"),
    "a user with a part of admin": (rule(local_user(name="a{0}"), SUB), "user.name"),
    "a user who is in a team": (rule(local_user(), SUB, among("ops")), "user.name"),
    "any user but admin": (rule(local_user(), SUB, outside("admin", claim="sub")), "user.name"),
    "a pattern that admits admin": (rule(local_user(), SUB, among("^[a-z]+$", claim="sub", regex=True)), "user.name"),
    "a whitelist of all users": (rule(local_user(), SUB | EVERYTHING), "user.name"),
    "groups of Default": (rule(groups_of(DEFAULT), GROUPS), "groups"),
    "groups of Default with a blacklist": (rule(groups_of(DEFAULT), GROUPS | {"blacklist": ["admins"]}), "groups"),
    "groups of Default for a team": (rule(groups_of(DEFAULT), GROUPS, among("ops")), "groups"),
    "groups of any domain": (rule(groups_of({"name": "{1}"}), GROUPS, SUB), "groups"),
    "one group of Default": (rule({"group": {"name": "{0}", "domain": DEFAULT}}, GROUPS), "group.name"),
    "a group by ID": (rule({"group": {"id": "{0}"}}, GROUPS), "group.id"),
    "groups by ID": (rule({"groupIds": "{0}"}, GROUPS), "groupIds"),
    "a user from a numberless placeholder": (rule(local_user(name="{}"), SUB), "user.name"),
    "a role": (rule(project("web", "{0}"), GROUPS), "projects[0].roles"),
}


@pytest.mark.parametrize(("given", "field"), REFUSED.values(), ids=REFUSED)
def test_open_claim_is_refused(given, field):
    assert judged(given) == ([f"local[0].{field}"], [])


ADMITTED = {
    "listed users": rule(local_user(), SUB, among("alice", "bob", claim="sub")),
    "whitelisted users": rule(local_user(), SUB | {"whitelist": ["alice"]}),
    "a pattern for a company": rule(local_user(), SUB, among("^.*@corp$", claim="sub", regex=True)),
    "a listed name that looks like a pattern": rule(local_user(), SUB, among("a", claim="sub")),
    "a pattern that Keystone cannot compile": rule(local_user(), SUB, among("(", claim="sub", regex=True)),
    "a user with a prefix": rule(local_user(name="sso-{0}"), SUB),
    "a fixed user": rule(local_user(name="monitor"), SUB),
    "a user of a directory": rule(local_user(CORP), SUB),
    "a user of a listed domain": rule(local_user({"name": "{1}"}), SUB, GROUPS | {"whitelist": ["corp"]}),
    "a shadow user in Default": rule({"user": {"name": "{0}", "domain": DEFAULT}}, SUB),
    "a placeholder without a value": rule(local_user(name="{1}"), SUB),
    "groups of another domain": rule(groups_of(CORP), GROUPS),
    "whitelisted groups": rule(groups_of(DEFAULT), GROUPS | {"whitelist": ["ops"]}),
    "groups with a prefix": rule(groups_of(DEFAULT), GROUPS | {"regex": True, "whitelist": ["^sso-.*$"]}),
    "any role but admin": rule(project("web", "{0}"), GROUPS | {"blacklist": ["admin"]}),
    "admin for a team": rule(project("web", "admin"), among("ops")),
    "member for everyone": rule([USER, project("admin")], SUB),
}


@pytest.mark.parametrize("given", ADMITTED.values(), ids=ADMITTED)
def test_limited_claim_is_admitted(given):
    assert judged(given) == ([], [])


@pytest.mark.parametrize(
    ("given", "warned"),
    [
        (rule(groups_of(DEFAULT), GROUPS | EVERYTHING), ["local[0].groups"]),
        (rule(project("web", "Admin"), SUB), ["remote"]),
        (rule(member("admins"), SUB, among("https://idp", claim="OIDC-iss")), ["remote"]),
        (rule(member("admins"), among(".*", regex=True)), ["remote"]),
        (rule(member("staff"), SUB), []),
        (rule({"projects": [{"name": "admins", "domain": {"name": "acme"}}]}, SUB), []),
        (rule({"group": {"name": "admins", "domain": CORP}}, SUB), []),
    ],
)
def test_stated_danger_is_a_warning(given, warned):
    assert judged(given, [group("admins", "admin"), group("staff", "member")]) == ([], warned)


@pytest.mark.parametrize(
    ("case", "words"),
    [
        ("a user of Default", "any user of the Default domain"),
        ("a user by ID", "any user whose ID"),
        ("groups of Default", "any group of domain Default"),
        ("groups of any domain", "any group of any domain"),
        ("groups by ID", "any group by its ID"),
        ("a role", "any role"),
    ],
)
def test_refusal_names_what_the_claim_can_reach(case, words):
    warned = rule(project("web", "admin"), SUB)

    (refusal,) = open_claims.refusals(backend([REFUSED[case][0], warned]).spec)

    assert words in refusal.detail


def test_domain_that_is_given_by_its_id_is_named_if_possible():
    (choice,) = open_choices(rule(groups_of({"id": "default"}), GROUPS))

    assert [choice.risk(name).split()[-1] for name in ("", "Default")] == ["default", "Default"]


def test_stored_rule_blocks_no_update():
    def manifest(*claims):
        given = oidc()
        given["spec"]["mappings"] = [rule(local_user(), {"type": claim}) for claim in claims]
        return ADMISSION.default(given)

    def errors(new, old):
        review = Review("UPDATE" if old else "CREATE", new, old, (), datetime.now(UTC))
        return [error.path for error in ADMISSION.judge(review).errors]

    stored = manifest("OIDC-sub")
    assert errors(stored, None) == ["spec.mappings[0].local[0].user.name"]
    assert errors(stored, stored) == []
    assert errors(manifest("OIDC-sub", "OIDC-email"), stored) == ["spec.mappings[1].local[0].user.name"]


@pytest.mark.parametrize(
    ("lists", "refused"),
    [
        ({"anyOneOf": []}, ["remote[1].anyOneOf"]),
        ({"whitelist": []}, ["remote[1].whitelist"]),
        ({"notAnyOf": []}, []),
        ({"anyOneOf": [], "whitelist": ["staff"]}, []),
    ],
)
def test_empty_list_of_allowed_values_is_refused(lists, refused):
    assert judged(rule(USER, SUB, GROUPS | lists))[0] == refused


def test_backend_without_rules_is_admitted():
    assert open_claims.refusals(backend(None).spec) == []
