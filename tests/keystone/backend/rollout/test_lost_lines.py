"""An edit that loses a line is held back. One that states a value rolls out, and no removal of access waits."""

import pytest
from tests.keystone.backend.rules import (
    ANYONE,
    MAIL,
    NO_LEAVER,
    OTHER,
    STAFF,
    SUB,
    USER,
    among,
    backend,
    held,
    member,
    outside,
    project,
    rule,
    team,
)
from tests.keystone.backend.snapshots import backend_of
from tests.keystone.external.federated import ISSUER, saml

from moorage.core.edits import FORCE_ROLLOUT
from moorage.keystone.backend.rollout.identity_gate import gate, with_replaced_conditions
from moorage.keystone.backend_settings.compare.lost_lines import compared_rules, lost_lines
from moorage.keystone.delivery.records.accepted import record, with_fields
from moorage.keystone.types.backend import KIND, Status

GROUPS = {"type": "groups"}
OPS = [USER, member("ops")]
CLAIMED = [USER, {"groups": "{1}", "domain": {"name": "acme"}}]
UNNAMED = {"user": {"id": "{0}"}}
WITH_MAIL = {"user": USER["user"] | {"email": "{1}"}}
REGEX = {"regex": True}


def ops(*conditions):
    return rule(OPS, SUB, *conditions)


def claimed(**lists):
    return rule(CLAIMED, SUB, GROUPS | lists)


LOST = {
    # The accepted rule, the declared one, and the field that is held.
    "an entry with anyOneOf": (ops(among("a")), ops(), "remote"),
    "an entry with notAnyOf": (ops(outside("a")), ops(), "remote"),
    "the line anyOneOf": (ops(among("a")), ops(GROUPS), "remote"),
    "the line notAnyOf": (ops(outside("a")), ops(GROUPS), "remote"),
    "a whitelist": (claimed(whitelist=["a"]), claimed(), "remote"),
    "a blacklist": (claimed(blacklist=["a"]), claimed(), "remote"),
    "the check of an empty name": (ops(MAIL, outside("", claim="mail")), ops(MAIL), "remote"),
    "an exclusion by ID": (ops(NO_LEAVER), ops(), "remote"),
    "the last allowed value": (ops(among("a")), ops(among()), "remote"),
    "the last whitelisted value": (claimed(whitelist=["a"]), claimed(whitelist=[]), "remote"),
    "a required claim": (ops(GROUPS), ops(), "remote"),
    "a claim that a placeholder still needs": (rule(WITH_MAIL, SUB, MAIL), rule(WITH_MAIL, SUB), "remote"),
    "the first of two teams": (ops(among("a"), among("b")), ops(among("b")), "remote"),
    "regex of an exclusion": (ops(outside("a", **REGEX)), ops(outside("a")), "remote"),
    "regex of a blacklist": (claimed(blacklist=["^a"], **REGEX), claimed(blacklist=["^a"]), "remote"),
    "regex of patterns that admit": (ops(among("^a$", **REGEX)), ops(among("^a$")), "remote"),
    "an excluded value": (ops(outside("a", "b")), ops(outside("a")), "remote"),
    "a blacklisted value": (claimed(blacklist=["a", "b"]), claimed(blacklist=["b"]), "remote"),
    "the type of the next entry": (ops(MAIL, outside("a")), ops(outside("a", claim="mail")), "remote"),
    "the condition of an account": (rule(USER, SUB, among("a")), ANYONE, "remote"),
    "two entries around one that stays": (ops(GROUPS, among("a"), NO_LEAVER), ops(among("a")), "remote"),
    "the name": (ANYONE, rule(UNNAMED, SUB), "local.user.name"),
    "the user": (ops(), rule(member("ops"), SUB), "local.user"),
    "the user of a rule that gives nothing else": (ANYONE, rule({}, SUB), "local.user"),
}


@pytest.mark.parametrize(("before", "after", "field"), LOST.values(), ids=LOST)
def test_lost_line_keeps_the_rule_until_forced(before, after, field):
    accepted = backend([STAFF, before])
    declared = held(accepted, backend([STAFF, after]))

    gated = gate(declared)

    assert (gated.held.cause, gated.held.fields) == ("UnsafeEdit", (f"spec.mappings[1].{field}",))
    assert gated.backend.spec == accepted.spec

    metadata = declared.metadata.model_copy(update={"annotations": {FORCE_ROLLOUT: gated.held.revision}})
    assert gate(declared.model_copy(update={"metadata": metadata})).backend.spec == declared.spec


@pytest.mark.parametrize("case", LOST)
def test_lost_line_is_put_back(case):
    before, after, _ = LOST[case]
    restored = compared_rules(backend([before]), backend([after])).restored

    assert restored[0].remote == backend([before]).spec.mappings[0].remote
    assert [local.user for local in restored[0].local if local.user] == [
        local.user for local in backend([before]).spec.mappings[0].local if local.user
    ]


STATED = {
    "another value": ([ops(among("a"))], [ops(among("b"))]),
    "one more value": ([ops(among("a"))], [ops(among("a", "b"))]),
    "one value less": ([ops(among("a", "b"))], [ops(among("a"))]),
    "another claim": ([ops(among("a"))], [ops(among("a", claim="roles"))]),
    "another exclusion": ([ops(outside("a"))], [ops(outside("b"))]),
    "an exclusion that becomes a list": ([ops(outside("a"))], [ops(among("b"))]),
    "a value that moves": ([ops(among("a"), outside("b", "c"))], [ops(among("a", "b"), outside("c"))]),
    "a pattern for everyone": ([ops(among("a"))], [ops(among("^.*$", **REGEX))]),
    "an exclusion of nobody": ([ops(outside("a"))], [ops(outside(""))]),
    "a whitelist of everything": ([claimed(whitelist=["a"])], [claimed(whitelist=["^.*$"], **REGEX)]),
    "an empty blacklist": ([claimed(blacklist=["a"])], [claimed(blacklist=[])]),
    "a whitelist for a blacklist": ([claimed(blacklist=["a"])], [claimed(whitelist=["b"])]),
    "regex: false": ([ops(outside("^a", **REGEX))], [ops(outside("^a", regex=False))]),
    "plain names without regex": ([ops(among("a", **REGEX))], [ops(among("a"))]),
    "a claim with its placeholder": ([rule(WITH_MAIL, SUB, MAIL)], [ANYONE]),
    "a claim that a condition requires": ([ops(GROUPS, among("a"))], [ops(among("a"))]),
    "the issuer, which Keystone checks": ([ops(among(ISSUER, claim="OIDC-iss"))], [ops()]),
    "the check of an empty ID, which is the default": ([ops(outside("", claim="sub"))], [ops()]),
    "a deleted rule": ([ANYONE, STAFF], [ANYONE]),
    "a deleted rule with the user": ([ops(among("a")), STAFF], [STAFF]),
    "a new rule": ([ops(among("a"))], [ops(among("a")), ANYONE]),
    "a rule for another group": ([ANYONE, STAFF], [ANYONE, rule(member("all"), SUB)]),
    "a rule that is split": ([ops(among("a"))], [ANYONE, team("ops", "a")]),
    "a rule that another one covers": ([ops(), ops(MAIL, among("a"))], [ops(), ops(MAIL)]),
    "an exclusion that moves to the claim above": ([ops(MAIL, outside("a"))], [ops(MAIL, outside("a", claim="mail"))]),
    "an exclusion by another claim": ([ops(outside("a", "b"))], [ops(outside("a", claim="roles"))]),
    "one value less, for another group": ([ops(among("a", "b"))], [rule([*OPS, member("x")], SUB, among("a"))]),
    "an implied claim, for another group": ([ops(GROUPS, among("a"))], [rule([*OPS, member("x")], SUB, among("a"))]),
    "a claim with its placeholder, after conditions": (
        [rule(WITH_MAIL, SUB, among("a"), outside("b"), MAIL)],
        [rule(USER, SUB, among("a"), outside("b"))],
    ),
    "claimed groups that become a fixed one": ([claimed(whitelist=["a"])], [rule(OPS, SUB, among("a"))]),
    "a user for a deleted group": ([STAFF], [ANYONE]),
    "a group for a deleted user": ([ANYONE, rule(USER, SUB, among("a"))], [ANYONE, rule(member("all"), SUB)]),
    "merged rules": ([ops(among("a")), ops(among("b"), MAIL)], [ops(among("a", "b"))]),
    "a deleted rule beside one for its group": ([ops(among("a")), rule(OPS, SUB, MAIL)], [rule(OPS, SUB, MAIL)]),
    "a user who never had a name": ([rule(UNNAMED, SUB)], [rule(UNNAMED, SUB, among("a"))]),
    "the name of a local user": (
        [rule({"user": {"id": "{0}", "name": "x", "type": "local"}}, SUB)],
        [rule({"user": {"id": "{0}", "type": "local"}}, SUB)],
    ),
    "another name": ([ANYONE], [rule({"user": {"id": "{0}", "name": "x-{0}"}}, SUB)]),
}


@pytest.mark.parametrize(("before", "after"), STATED.values(), ids=STATED)
def test_stated_edit_rolls_out(before, after):
    assert gate(held(backend(before), backend(after))).held is None


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ([ops(among("a"))], [ops(NO_LEAVER)]),
        ([ops(among("a"), outside("b"))], [ops(among("a", "c"))]),
        ([team("g", "a"), rule(member("g"), SUB, among("b"))], [team("g", "a", "c"), rule(member("g"), SUB)]),
        ([rule(project("web"), SUB, among("a"))], [rule(project("web", "admin"), SUB)]),
        ([claimed(whitelist=["a"])], [rule([*CLAIMED, member("all")], SUB, GROUPS)]),
        ([ops(among("a"))], [ANYONE]),
        ([ops(among("a"), NO_LEAVER), ops(among("b"), NO_LEAVER)], [ops(among("a"), NO_LEAVER), ops()]),
        ([rule(USER, SUB, among("a"))], [ops()]),
        ([ops(MAIL)], [rule([*OPS, member("x")], SUB)]),
        ([ops(among("a"), among("b", claim="teams"))], [ops(among("a", claim="roles"))]),
        ([ops(outside("a", "b"), outside("b", claim="teams"))], [ops(outside("a"), outside("b", claim="teams"))]),
    ],
    ids=[
        "a new exclusion",
        "a new value",
        "another rule of the group",
        "another role",
        "another group",
        "no group",
        "a similar rule",
        "a first group",
        "a group without the claim",
        "one replacement for two",
        "a value of two lists",
    ],
)
def test_stated_value_does_not_excuse_a_lost_line(before, after):
    assert gate(held(backend(before), backend(after))).held


def test_each_rule_reports_its_own_loss_with_the_line_to_write():
    before = [ops(among("a")), rule(member("g"), SUB, MAIL)]

    with_line, without_line = lost_lines(backend(before), backend([ops(), rule(member("g"), SUB)]))

    assert (with_line.path, without_line.path) == ("spec.mappings[0].remote", "spec.mappings[1].remote")
    assert ("anyOneOf" in with_line.effect, "write" in without_line.effect) == (True, False)


def test_new_entry_replaces_a_list_before_a_required_claim():
    (lost,) = lost_lines(backend([ops(MAIL, among("a"))]), backend([ops(among("b", claim="roles"))]))

    assert "mail" in lost.before


@pytest.mark.parametrize("stated", [outside("x"), MAIL])
def test_restored_entry_leaves_the_stated_ones(stated):
    (restored,) = compared_rules(backend([ops(among("a"))]), backend([ops(stated)])).restored

    assert restored == backend([ops(among("a"), stated)]).spec.mappings[0]


def test_lost_user_without_an_id_has_no_name_to_lose():
    assert not list(
        lost_lines(backend([rule({"user": {"name": "{0}"}}, SUB)]), backend([rule({"user": {"email": "{0}"}}, SUB)]))
    )


REMOVALS = {
    "a value": ([team("g", "a", "b")], [team("g", "a")]),
    "a rule": ([STAFF], []),
    "a whitelisted value": ([claimed(whitelist=["a", "b"])], [claimed(whitelist=["a"])]),
    "a blacklisted value": ([claimed(blacklist=["a"])], [claimed(blacklist=["a", "b"])]),
    "a first whitelist": ([claimed()], [claimed(whitelist=["a"])]),
    "an exclusion by a new claim": ([STAFF], [rule(member("staff"), among("staff"), outside("x", claim="mail"))]),
}


@pytest.mark.parametrize(("before", "after"), REMOVALS.values(), ids=REMOVALS)
def test_removal_does_not_wait_for_a_lost_line(before, after):
    declared = backend([ops(), *after])
    gated = gate(held(backend([ops(among("a")), *before]), declared))

    assert gated.backend.spec == backend([ops(among("a")), *after]).spec
    assert gate(held(gated.backend, declared)).held == gated.held


@pytest.mark.parametrize(("before", "after"), REMOVALS.values(), ids=REMOVALS)
def test_addition_waits_for_a_lost_line(before, after):
    accepted = backend([ops(among("a")), *after])

    assert gate(held(accepted, backend([ops(), *before]))).backend.spec == accepted.spec


def test_removed_value_does_not_wait_for_a_lost_line_of_its_rule():
    gated = gate(held(backend([ops(among("a", "b"), NO_LEAVER)]), backend([ops(among("a"))])))

    assert gated.backend.spec == backend([ops(among("a"), NO_LEAVER)]).spec


def test_removal_in_the_same_rule_does_not_wait():
    gated = gate(held(backend([ops(among("a"))]), backend([ops(NO_LEAVER)])))

    assert gated.backend.spec == backend([ops(among("a"), NO_LEAVER)]).spec


@pytest.mark.parametrize("settings", [{"issuer": OTHER}, {"scopes": ["openid", "mail"]}])
def test_new_claim_waits_for_the_settings_that_supply_it(settings):
    accepted = backend([ops(among("a"))])
    declared = backend([ops(outside("x", claim="mail"))], **settings)

    assert gate(held(accepted, declared)).backend.spec == accepted.spec


@pytest.mark.parametrize(("accepted_version", "served_version"), [(None, "1.0"), ("3.0", "3.0")])
def test_stated_version_outranks_the_default_during_a_hold(accepted_version, served_version):
    rules = [rule([USER, project("web")], SUB)]
    accepted = with_fields(backend(rules), mapping_schema_version=accepted_version)
    declared = with_fields(backend(rules, protocolID="renamed"), mapping_schema_version="1.0")

    assert gate(held(accepted, declared)).backend.spec.mapping_schema_version == served_version


def test_condition_that_stayed_during_a_hold_is_no_lost_line():
    rules = [ops(outside("b"), among("c"))]
    declared = held(backend([ops(outside("a"), among("c"))]), backend(rules, protocolID="renamed"))
    served = gate(declared).backend
    status = Status(accepted=with_replaced_conditions(record(served), served, declared))
    assert len(served.spec.mappings[0].remote) == 4

    assert gate(backend(rules).model_copy(update={"status": status})).held is None
    assert gate(backend([ops(outside("b"))]).model_copy(update={"status": status})).held


def test_lost_line_is_never_recorded_as_replaced():
    declared = held(backend([ops(among("a"))]), backend([ops()]))
    served = gate(declared).backend

    assert with_replaced_conditions(record(served), served, declared).replaced_conditions is None


@pytest.mark.parametrize("type_", [{}, {"type": "OIDC"}], ids=["LDAP", "OIDC"])
@pytest.mark.parametrize(
    ("value", "is_in_effect", "is_held"), [(None, True, True), ("Assigned", True, False), (None, False, False)]
)
def test_role_ownership(type_, value, is_in_effect, is_held):
    accepted = with_fields(KIND.parse(backend_of(type_)), role_ownership="All")
    status = Status(accepted=record(accepted), owns_roles=is_in_effect)

    gated = gate(with_fields(accepted, role_ownership=value).model_copy(update={"status": status}))

    assert (bool(gated.held), gated.backend.spec.role_ownership) == (is_held, "All" if is_held else value)


def test_manifests_alone_show_a_lost_ownership():
    (lost,) = lost_lines(with_fields(backend([ANYONE]), role_ownership="All"), backend([ANYONE]))

    assert (lost.path, lost.before) == ("spec.roleOwnership", "All")


def test_incomplete_backend_loses_no_scope():
    complete = backend([ANYONE])
    for incomplete in (with_fields(complete, oidc=None), with_fields(complete, mappings=None)):
        assert [*lost_lines(complete, incomplete), *lost_lines(incomplete, complete)] == []


@pytest.mark.parametrize(
    ("claim", "scopes", "is_held"),
    [
        ("OIDC-groups", {}, True),
        ("OIDC-groups", {"scopes": ["openid"]}, True),
        ("OIDC-groups", {"scopes": ["openid", "teams"]}, False),
        ("OIDC-roles", {}, False),
    ],
)
def test_scope_that_a_rule_reads_stays_requested(claim, scopes, is_held):
    rules = [ops(among("a", claim=claim))]

    edits = lost_lines(backend(rules, scopes=["openid", "groups"]), backend(rules, **scopes))

    assert [edit.path for edit in edits] == (["spec.oidc.scopes"] if is_held else [])


def test_another_entity_id_is_held():
    accepted, declared = (KIND.parse(saml(idpEntityID=name)) for name in ("urn:one", "urn:other"))

    assert gate(held(accepted, declared)).held.fields == ("spec.saml.idpEntityID",)


@pytest.mark.parametrize(
    ("claim", "paths"), [("OIDC-preferred_username", ["spec.oidc.scopes"]), ("OIDC-email_verified", [])]
)
def test_standard_scope_of_a_claim_stays_requested(claim, paths):
    rules = [ops(among("a", claim=claim))]

    edits = lost_lines(backend(rules), backend(rules, scopes=["openid", "email"]))

    assert [edit.path for edit in edits] == paths


@pytest.mark.parametrize(("claim", "paths"), [("MAIL", ["spec.saml.forwardAttributes"]), ("UID", []), ("TYPO", [])])
def test_attribute_that_a_rule_reads_stays_forwarded(claim, paths):
    def forwarding(*names):
        manifest = backend_of({"type": "SAML"})
        manifest["spec"]["saml"]["forwardAttributes"] = names
        manifest["spec"]["mappings"] = [rule(USER, {"type": f"HTTP_MELLON_{claim}"})]
        return KIND.parse(manifest)

    assert [edit.path for edit in lost_lines(forwarding("uid", "mail"), forwarding("uid"))] == paths
