"""A login is refused if a claim in the user's ID is empty."""

import pytest
from tests.keystone.external.federated import oidc, saml

from moorage.keystone.backend_settings.federation.user_ids import may_be_empty, with_id_conditions
from moorage.keystone.backend_settings.mappings.simulation import try_backend
from moorage.keystone.types.backend import KIND

ID, NAME = {"type": "MELLON_id"}, {"type": "MELLON_name"}
BY_ID = {"id": "{0}", "name": "{1}"}
GROUP_RULE = {"remote": [{"type": "MELLON_groups"}], "local": [{"group": {"id": "staff"}}]}


def rule(*remote, user=BY_ID):
    return {"remote": list(remote), "local": [{"group": {"id": "all"}}, {"user": user}]}


def spec_of(manifest, *rules, **fields):
    return KIND.parse(manifest | {"spec": manifest["spec"] | {"mappings": list(rules)} | fields}).spec


def matched(spec, **claims):
    return try_backend(spec, {"name": "ann", "groups": "staff"} | claims).mapped.matched


@pytest.mark.parametrize(("choice", "without_id"), [(None, ()), ("Refuse", ()), ("Allow", (0, 1))])
def test_empty_id_matches_no_rule_unless_allowed(choice, without_id):
    spec = spec_of(saml(emptyUserID=choice), rule(ID, NAME), GROUP_RULE)

    assert matched(spec, id="1") == (0, 1)
    assert matched(spec, id="") == without_id


def test_empty_oidc_claim_matches_no_rule():
    spec = spec_of(oidc(), rule({"type": "OIDC-oid"}, {"type": "OIDC-name"}))

    assert (matched(spec, oid="1"), matched(spec, oid="")) == ((0,), ())


def test_backend_without_rules_or_provider_needs_no_condition():
    assert not may_be_empty(spec_of(saml(), mappings=None))
    assert with_id_conditions(spec_of(saml(), saml=None), []) == []


def test_group_rule_serves_users_of_either_id_claim():
    spec = spec_of(saml(), rule(ID, NAME), rule({"type": "MELLON_other"}, NAME), GROUP_RULE)

    assert matched(spec, id="", other="1") == (1, 2)


@pytest.mark.parametrize(
    ("checked", "expected"),
    [
        (rule(ID, NAME), True),
        (rule(ID, NAME, ID | {"notAnyOf": [""]}), False),
        (rule(ID, NAME, ID | {"notAnyOf": ["root"]}), True),
        (rule(ID, NAME, ID | {"anyOneOf": ["1"]}), False),
        (rule(ID, NAME, ID | {"anyOneOf": ["1", ""]}), True),
        (rule(ID, NAME, ID | {"anyOneOf": [".*"], "regex": True}), True),
        (rule(ID, NAME, NAME | {"notAnyOf": [""]}), True),
        (rule(ID | {"notAnyOf": [""]}, NAME | {"notAnyOf": ["x"]}, ID, NAME), False),
        (rule(ID | {"anyOneOf": ["1"]}, NAME, user={"id": "{0}"}), True),
        (rule(ID | {"notAnyOf": [""]}, NAME, user={"id": "{0}"}), True),
        (rule(NAME, user={"name": "{0}"}), False),
        (rule(NAME, user={"name": "{0}@corp"}), True),
        (rule(NAME, user={"id": "{{0}}"}), False),
        (rule(NAME, user={"email": "{0}"}), False),
        (GROUP_RULE, False),
    ],
)
def test_rule_needs_a_condition_only_for_the_claims_of_its_id(checked, expected):
    assert may_be_empty(spec_of(saml(), checked)) is expected


@pytest.mark.parametrize(("kind", "expected"), [("ExternalKeystone", True), ("Keystone", False)])
def test_rule_without_a_user_needs_it_only_where_apache_names_one(kind, expected):
    checked = rule(ID, NAME, ID | {"notAnyOf": [""]})

    assert may_be_empty(spec_of(saml(), checked, GROUP_RULE, keystoneRef={"kind": kind, "name": "cloud"})) is expected


@pytest.mark.parametrize(
    ("claim", "bearer", "expected"),
    [
        ("OIDC-oid", None, True),
        ("OIDC-sub", None, False),
        ("OIDC-sub", {"enabled": True}, False),
        ("OIDC-sub", {"enabled": True, "subjectClaim": "username"}, True),
    ],
)
def test_apache_requires_only_the_subject(claim, bearer, expected):
    spec = spec_of(oidc(oauth2Introspection=bearer), rule({"type": claim}, user={"id": "{0}"}))

    assert may_be_empty(spec) is expected
