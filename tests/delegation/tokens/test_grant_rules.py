"""Who may create a grant, which roles and services it gets, and what becomes of it when its grantor loses access."""

from dataclasses import replace
from datetime import UTC, timedelta, timezone

import pytest
from tests.delegation.static_keystone import DOMAIN
from tests.delegation.tokens.world import ALICE, access, client, disabled, grant

from moorage.delegation.config import DelegationOptions
from moorage.delegation.errors import ApiError
from moorage.delegation.grants import rules
from moorage.delegation.grants.models import ClientGrantee, CreatedVia, UserGrantee
from moorage.delegation.identity.caller import AuthType
from moorage.delegation.models import RoleReference, utcnow
from moorage.delegation.roles import (
    NO_CEILING,
    Ceiling,
    effective_roles,
    expand,
    narrow_roles,
    resolve_role,
    to_scope,
    without_imitations,
)
from moorage.delegation.tokens.audience import audience_claim, covers, narrow_audience, parse_audience

NOW = utcnow().replace(microsecond=0)
IMPLIED = {"admin": frozenset({"member"}), "member": frozenset({"reader"})}
DEFAULTS = DelegationOptions()
OWN_DOMAIN_ONLY = DelegationOptions(allow_foreign_domain_target=False)
INVALID_REQUEST, INVALID_SCOPE, INVALID_TARGET = ((400, f"invalid_{name}") for name in ("request", "scope", "target"))


def result(function, *args, **kwargs):
    """Return the function's value, or the status and code of its refusal."""
    try:
        return function(*args, **kwargs)
    except ApiError as error:
        return error.status, error.code


@pytest.mark.parametrize("auth_type", AuthType)
@pytest.mark.parametrize("allows_credentials", [True, False])
def test_only_a_users_own_unrestricted_credential_may_delegate(auth_type, allows_credentials):
    allowed = {AuthType.PLAIN, AuthType.APP_CRED} if allows_credentials else {AuthType.PLAIN}
    options = DelegationOptions(app_cred_grantors=allows_credentials)

    found = result(rules.check_not_delegated, replace(ALICE, auth_type=auth_type), options)

    assert found == (None if auth_type in allowed else (403, "delegated_chain"))


@pytest.mark.parametrize(
    ("caller", "options", "expected"),
    [
        ({}, OWN_DOMAIN_ONLY, None),
        ({"project_id": "other"}, DEFAULTS, (403, "project_scope_required")),
        ({"project_domain_id": "other"}, DEFAULTS, None),
        ({"project_domain_id": "other"}, OWN_DOMAIN_ONLY, (403, "foreign_domain")),
    ],
)
def test_grant_is_for_the_project_of_the_callers_token(caller, options, expected):
    assert result(rules.check_target, replace(ALICE, **caller), "project", options) == expected


def later(seconds):
    return NOW + timedelta(seconds=seconds)


LIMITS = {"the client's lifetime": later(500), "the credential's expiry": later(100)}


@pytest.mark.parametrize(
    ("requested", "limits", "expected"),
    [
        (None, {}, None),
        (None, LIMITS, later(100)),
        (later(59), {}, INVALID_REQUEST),
        (later(60), {}, later(60)),
        (later(100.9), LIMITS, later(100)),
        (later(101), LIMITS, INVALID_REQUEST),
    ],
)
def test_expiry_is_within_every_limit(requested, limits, expected):
    assert result(rules.choose_expiry, requested, limits, NOW) == expected


def test_expiry_is_stored_in_utc():
    assert rules.choose_expiry(later(100).astimezone(timezone(timedelta(hours=2))), {}, NOW).tzinfo == UTC


BOTH = access("member", "reader")
ABOVE_CEILING = (403, "role_above_ceiling")
CHOICES = {
    "by default, all of the caller's": ([], BOTH, {}, ["member", "reader"]),
    "by default, none that the token lacks": ([], access("admin", "member"), {}, ["member"]),
    "by default, none above the ceiling": ([], BOTH, {"ceiling": Ceiling(["reader"])}, ["reader"]),
    "only the requested ones": (["reader"], BOTH, {}, ["reader"]),
    "a role that the token lacks": (["admin"], access("admin", "member"), {}, (403, "role_not_held")),
    "a role that Keystone does not store": (["member"], access("reader"), {}, (403, "role_not_held")),
    "no stored role": ([], access(), {}, (403, "no_persistent_roles")),
    "a disabled project": ([], replace(BOTH, project=disabled(BOTH.project)), {}, (403, "project_disabled")),
    "a role above the ceiling": (["member", "reader"], BOTH, {"ceiling": Ceiling(["reader"])}, ABOVE_CEILING),
    "a role above the ceiling, capped": (
        ["member", "reader"],
        BOTH,
        {"ceiling": Ceiling(["reader"]), "cap": True},
        ["reader"],
    ),
    "nothing below the ceiling": ([], BOTH, {"ceiling": Ceiling(["operator"])}, ABOVE_CEILING),
}


@pytest.mark.parametrize(("names", "live", "options", "expected"), CHOICES.values(), ids=CHOICES)
def test_roles_of_a_new_grant(names, live, options, expected):
    def choose():
        requested = [RoleReference(name=name) for name in names]
        return [
            role.name
            for role in rules.choose_roles(requested or None, ALICE, live, **{"ceiling": NO_CEILING} | options)
        ]

    assert result(choose) == expected


@pytest.mark.parametrize("reference", [{"id": "admin"}, {"name": "admin"}])
def test_refusal_names_the_missing_role(reference):
    with pytest.raises(ApiError, match=r"^roles: .*'admin'"):
        rules.choose_roles([RoleReference(**reference)], ALICE, BOTH, NO_CEILING)


def test_ambiguous_role_is_refused_with_its_field():
    namesakes = {"first": "member", "second": "member"}

    with pytest.raises(ApiError, match=r"^roles: .*first, second"):
        rules.choose_roles(
            [RoleReference(name="member")], replace(ALICE, roles=namesakes), replace(BOTH, roles=namesakes), NO_CEILING
        )


@pytest.mark.parametrize(
    ("reference", "expected"),
    [({"id": "1"}, "1"), ({"id": "member"}, None), ({"name": "member"}, "1"), ({"name": "1"}, None)],
)
def test_role_is_found_by_id_or_by_name(reference, expected):
    assert resolve_role(RoleReference(**reference), {"1": "member", "2": "reader"}, "roles") == expected


@pytest.mark.parametrize(
    ("grantee", "holder", "expected"),
    [
        (ClientGrantee(client_id="heat", client_domain_id="default"), client(), True),
        (ClientGrantee(client_id="heat", client_domain_id="default"), client(enabled=False), False),
        (ClientGrantee(client_id="aodh", client_domain_id="default"), client(), False),
        (ClientGrantee(client_id="heat", client_domain_id="other"), client(), False),
        (UserGrantee(user_id="heat"), client(), False),
    ],
)
def test_only_the_named_client_holds_a_grant(grantee, holder, expected):
    assert rules.is_held_by(grant(grantee=grantee), holder) is expected


@pytest.mark.parametrize(
    ("auth_type", "project_id", "expected"),
    [(AuthType.PLAIN, "other", True), (AuthType.TRUST, "project", True), (AuthType.TRUST, "other", False)],
)
def test_delegated_caller_sees_only_the_grants_of_its_project(auth_type, project_id, expected):
    assert rules.is_within_boundary(replace(ALICE, auth_type=auth_type, project_id=project_id), grant()) is expected


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, None),
        ({"expires_at": later(1)}, None),
        ({"expires_at": NOW}, "expired"),
        ({"enabled": False}, "revoked"),
        ({"enabled": False, "disabled_reason": "role_lost"}, "role_lost"),
    ],
)
def test_expired_or_disabled_grant_never_works_again(fields, expected):
    assert rules.check_record(grant(**fields), NOW.timestamp()) == (expected and rules.Refusal(expected, expected))


def disables(reason, missing=None):
    return rules.Refusal(reason, disable_as=reason, pause_as=reason, missing=missing)


def pauses(reason):
    return rules.Refusal(reason, pause_as=reason)


CHECK_ONLY = DelegationOptions(disable_on_grantor_disable="check_only")
CONFERRED = {"member": "member", "reader": "reader"}
LOSSES = {
    "nothing is lost": ({}, OWN_DOMAIN_ONLY, CONFERRED),
    "the user is deleted": ({"user": None}, CHECK_ONLY, disables("grantor_disabled", "user")),
    "the user's domain is deleted": ({"user_domain": None}, DEFAULTS, disables("grantor_disabled", "user")),
    "the user is disabled": ({"user": disabled(BOTH.user)}, DEFAULTS, disables("grantor_disabled")),
    "the user's domain is disabled": ({"user_domain": disabled(DOMAIN)}, DEFAULTS, disables("grantor_disabled")),
    "the user is disabled, reversibly": ({"user": disabled(BOTH.user)}, CHECK_ONLY, pauses("grantor_disabled")),
    "the project is deleted": ({"project": None}, DEFAULTS, disables("role_lost", "project")),
    "the project's domain is deleted": ({"project_domain": None}, DEFAULTS, disables("role_lost", "project")),
    "the project is disabled": ({"project": disabled(BOTH.project)}, DEFAULTS, pauses("project_disabled")),
    "one role is lost": ({"roles": {"reader": "reader", "admin": "admin"}}, DEFAULTS, {"reader": "reader"}),
    "every granted role is lost": ({"roles": {"operator": "operator"}}, DEFAULTS, disables("role_lost")),
}


@pytest.mark.parametrize(("changes", "options", "expected"), LOSSES.values(), ids=LOSSES)
def test_grant_after_its_grantor_loses_access(changes, options, expected):
    assert rules.evaluate(grant(), replace(BOTH, **changes), IMPLIED, NO_CEILING, options) == expected


def test_administrators_restriction_is_reversible():
    foreign = grant(project_domain_id="other")

    assert rules.evaluate(foreign, BOTH, IMPLIED, NO_CEILING, DEFAULTS) == CONFERRED
    assert rules.evaluate(foreign, BOTH, IMPLIED, NO_CEILING, OWN_DOMAIN_ONLY) == rules.Refusal("foreign_domain")
    assert rules.evaluate(grant(), BOTH, IMPLIED, Ceiling(["reader"]), DEFAULTS) == {"reader": "reader"}
    assert rules.evaluate(grant(), BOTH, IMPLIED, Ceiling(["admin"]), DEFAULTS) == rules.Refusal("role_above_ceiling")


@pytest.mark.parametrize(
    ("refusal", "advice"),
    [
        (rules.permanent("revoked"), "new grant"),
        (pauses("project_disabled"), "reverted"),
        pytest.param(replace(rules.ROLES_LOST, grace_end=NOW), NOW.isoformat(), id="end of the grace period"),
        (rules.Refusal("role_above_ceiling"), "administrator"),
        (rules.LAPSED, "single sign-on"),
    ],
)
def test_refusal_names_its_cause_and_fix(refusal, advice):
    error = refusal.error()

    assert (error.status, error.code) == (403, "grant_disabled")
    assert refusal.cause in str(error)
    assert advice in str(error)


@pytest.mark.parametrize(
    ("holder", "expected"),
    [
        (client(), None),
        (client(max_role_ids=("reader",)), None),
        (client(max_role_ids=("admin",)), "role_above_ceiling"),
        (client(enabled=False), "client_disabled"),
        (client(service_grants=False), "service_grants_off"),
        (client(domain_id="other"), "cross_domain_off"),
    ],
)
def test_setting_of_the_grantee_pauses_a_grant(holder, expected):
    assert rules.check_client(grant(), holder, IMPLIED) == expected


@pytest.mark.parametrize(
    ("ceiling", "expected"),
    [
        (Ceiling(), ["member"]),
        (Ceiling(["1", "3"]), ["Admin", "member"]),
        (NO_CEILING, ["Admin", "service", "member"]),
    ],
)
def test_privileged_roles_need_a_ceiling_that_lists_them(ceiling, expected):
    roles = {"1": "Admin", "2": "service", "3": "member"}

    assert list(effective_roles(roles, roles, ceiling).values()) == expected


@pytest.mark.parametrize(("role", "expected"), [("service", "role_above_ceiling"), ("admin", None)])
def test_default_ceiling_pauses_a_grant_whose_role_implies_no_other(role, expected):
    assert rules.check_client(grant(roles=[role]), client(), IMPLIED) == expected


@pytest.mark.parametrize(
    ("options", "ends_with_credential", "expected"),
    [
        ({}, True, "ci"),
        ({}, False, None),
        ({"cascade_app_cred": True}, False, "ci"),
        ({"cascade_app_cred": False}, True, None),
    ],
)
def test_default_cascade_spares_a_grant_that_was_created_without_it(options, ends_with_credential, expected):
    created_via = CreatedVia(auth_method="app_cred", app_cred_id="ci")
    stored = grant(created_via=created_via, ends_with_credential=ends_with_credential)

    assert rules.required_credential(stored, DelegationOptions(**options)) == expected


def test_implied_roles_are_followed_through_branches_and_cycles():
    implied = {"a": frozenset("bc"), "b": frozenset("da"), "c": frozenset("e"), "x": frozenset("y")}

    assert expand(["a"], implied) == set("abcde")


ROLES = {"1": "member", "2": "read admin"}
NARROWINGS = {
    "nothing": (ROLES, "", [], ["1", "2"]),
    "a name": (ROLES, "member", [], ["1"]),
    "a name with a space": (ROLES, "read%20admin", [], ["2"]),
    "half of a name": (ROLES, "admin", [], INVALID_SCOPE),
    "an ID": (ROLES, "", ["2"], ["2"]),
    "every ID": (ROLES, "", ["1", "2"], ["1", "2"]),
    "an ID that is not granted": (ROLES, "", ["1", "3"], INVALID_SCOPE),
    "a name outside the IDs": (ROLES, "member", ["2"], INVALID_SCOPE),
    "the scope of keystone-rs": (ROLES, "openstack:api", [], ["1", "2"]),
    "a role with the name of that scope": ({**ROLES, "3": "openstack:api"}, "openstack:api", [], ["3"]),
    "a name with a comma": ({"1": "a,admin"}, "", [], INVALID_SCOPE),
    "a name with an outer space": ({"1": " admin"}, "", [], INVALID_SCOPE),
    "a name with a control character": ({"1": "a\x00b"}, "", [], INVALID_SCOPE),
    "leaving out such a name": ({**ROLES, "3": "a,admin"}, "member", [], ["1"]),
}


@pytest.mark.parametrize(("roles", "scope", "role_ids", "expected"), NARROWINGS.values(), ids=NARROWINGS)
def test_request_narrows_the_roles_by(roles, scope, role_ids, expected):
    assert result(lambda: sorted(narrow_roles(roles, scope, role_ids))) == expected


def test_scope_keeps_different_names_apart():
    assert len({to_scope([name]) for name in ("a b", "a%20b", "a%2520b")}) == 3


def test_no_role_can_pass_for_a_label():
    assert without_imitations({"1": "actor:service", "2": "ACTOR:user", "3": "actor"}) == {"3": "actor"}


CATALOG = ["compute", "image", "volumev3", "volume", "private"]
AUDIENCES = {
    "no request": ([], ["image"], ["image"]),
    "a subset": (["image"], ["compute", "image"], ["image"]),
    "a type that only this catalog has": (["private"], [], ["private"]),
    "the catalog's own spelling": (["volume"], [], ["volume"]),
    "an alias": (["block-storage"], [], ["volumev3"]),
    "an alias of a type that the token has": (["volumev3"], ["image", "volume"], ["volume"]),
    "one of two spellings that the token has": (["volumev3"], ["volume", "volumev3"], ["volumev3"]),
    "an unknown type": (["network"], ["network"], INVALID_TARGET),
    "a wider audience": (["compute", "image"], ["image"], INVALID_TARGET),
}


@pytest.mark.parametrize(("requested", "current", "expected"), AUDIENCES.values(), ids=AUDIENCES)
def test_request_narrows_the_audience_by(requested, current, expected):
    assert result(narrow_audience, requested, CATALOG, current) == expected


@pytest.mark.parametrize(("current", "choices"), [([], "compute image"), (["image"], "from image")])
def test_unknown_service_is_refused_with_the_choices(current, choices):
    with pytest.raises(ApiError, match=f"^audience: .*{choices}"):
        narrow_audience(["network"], CATALOG, current)


@pytest.mark.parametrize(
    ("audience", "receiver", "expected"),
    [
        ([], ["image"], True),
        (["volumev3"], ["block-storage"], True),
        (["private"], ["other"], False),
        (["image"], [], False),
    ],
)
def test_audience_covers_a_service_under_any_of_its_names(audience, receiver, expected):
    assert covers(audience, receiver) is expected


@pytest.mark.parametrize("services", [[], ["image"], ["compute", "image"]])
def test_audience_claim_is_read_back_only_in_its_domain(services):
    claim = audience_claim("default", services)

    assert parse_audience(claim, "default") == services
    with pytest.raises(ValueError):
        parse_audience(claim, "defaul")


def test_empty_audience_claim_is_not_read_as_every_service():
    with pytest.raises(ValueError):
        parse_audience([], "default")
