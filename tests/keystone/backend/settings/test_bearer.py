"""Admission, holds and predictions of bearer tokens and session lengths."""

from datetime import UTC, datetime

import pytest
from tests.keystone.external.federated import attached, cloud, oidc, saml

from moorage.keystone.backend.admission import ADMISSION, default
from moorage.keystone.backend.render import project
from moorage.keystone.backend.rollout.removals import with_shorter_sessions, without_removed_clients
from moorage.keystone.backend.settings.compare.effects import Effect, of_provider_setting
from moorage.keystone.backend.settings.mappings.simulation import try_backend
from moorage.keystone.types.backend import KIND
from moorage.schema.review import Review

ON = {"enabled": True}
FIELDS = ("oauth2Introspection", "oauth2JWT")
PLAIN = dict.fromkeys(("authorizationEndpoint", "tokenEndpoint", "jwksURI"), "http://idp.example.org/x")


def admit(manifest, *siblings, parent=None):
    return ADMISSION.validate(Review("CREATE", default(manifest), None, siblings, datetime.now(UTC), parent))


@pytest.mark.parametrize(
    ("settings", "path"),
    [
        (dict.fromkeys(FIELDS, ON), "oauth2JWT.enabled"),
        ({"oauth2JWT": ON, "endpoints": PLAIN}, "endpoints.jwksURI"),
        ({"oauth2JWT": ON | {"audiences": ["a\nb"]}}, "oauth2JWT.audiences[0]"),
        ({"oauth2Introspection": ON | {"clientIDs": ["%{HTTP_HOST}"]}}, "oauth2Introspection.clientIDs[0]"),
    ],
)
def test_unusable_settings_are_refused(settings, path):
    assert [error.path for error in admit(oidc(**settings)).errors] == [f"spec.oidc.{path}"]


def test_discovered_keys_without_https_are_not_served():
    item = attached(oidc(oauth2JWT=ON))

    assert "jwks_uri is not https" in project(item.backend, item.inputs).message


@pytest.mark.parametrize("mine", FIELDS)
@pytest.mark.parametrize("theirs", FIELDS)
def test_only_one_backend_accepts_bearer_tokens(mine, theirs):
    sibling = oidc("beta", issuer="https://beta.example.org", **{theirs: ON})

    assert [error.path for error in admit(oidc(**{mine: ON}), sibling).errors] == [f"spec.oidc.{mine}.enabled"]


@pytest.mark.parametrize(
    ("claim", "warns"), [("OIDC-sub", True), ("OIDC-oid", True), ("OIDC-groups", False), ("OIDC-nonce", False)]
)
def test_rule_that_matches_without_the_groups_gets_a_warning(claim, warns):
    manifest = oidc(claim=claim, oauth2Introspection=ON)
    manifest["spec"]["mappings"].append({"remote": [{"type": "OIDC-groups"}], "local": [{"groupIds": "{0}"}]})

    assert any("rename or demote" in warning for warning in admit(manifest).warnings) is warns


@pytest.mark.parametrize(
    ("claims", "accepted"),
    [
        ({"client_id": "cli"}, True),
        ({"client_id": "keystone", "aud": []}, True),
        ({"client_id": "other"}, False),
        ({"client_id": "cli", "aud": "other"}, False),
    ],
)
def test_mapping_test_checks_the_client(claims, accepted):
    spec = KIND.parse(oidc(claim="OIDC-sub", oauth2Introspection=ON | {"clientIDs": ["cli"]})).spec

    assert (try_backend(spec, {"sub": "1"} | claims).mapped.failure is None) is accepted


@pytest.mark.parametrize("before", FIELDS)
@pytest.mark.parametrize("after", FIELDS)
def test_hold_applies_only_the_removal_of_clients(before, after):
    accepted = KIND.parse(oidc(**{before: ON | {"clientIDs": ["old", "kept"]}}))
    declared = KIND.parse(oidc(**{after: ON | {"clientIDs": ["kept", "new"]}}))

    served = without_removed_clients(accepted, declared).spec.oidc

    assert (served.bearer_field, served.client_ids) == (before, ("keystone", "kept"))
    assert not without_removed_clients(accepted, KIND.parse(oidc())).spec.oidc.accepts_bearer_tokens


@pytest.mark.parametrize("manifest", [oidc, saml])
@pytest.mark.parametrize(("before", "after"), [(None, 60), (60, None), (60, 90)])
def test_hold_serves_the_shorter_session(manifest, before, after):
    accepted, declared, expected = (KIND.parse(manifest(sessionSeconds=value)) for value in (before, after, 60))

    assert with_shorter_sessions(accepted, declared).spec == expected.spec


ENTRA_ID = "https://login.microsoftonline.com/tenant/v2.0"


@pytest.mark.parametrize(
    ("settings", "warns"),
    [
        ({"oauth2JWT": ON}, True),
        ({"oauth2JWT": ON | {"maxTokenAgeSeconds": 300}}, False),
        ({"oauth2JWT": ON | {"maxTokenAgeSeconds": 300}, "issuer": ENTRA_ID}, True),
        ({"oauth2JWT": ON | {"maxTokenAgeSeconds": 600}, "issuer": ENTRA_ID}, False),
        ({"oauth2JWT": {"enabled": False}}, False),
        ({"oauth2Introspection": ON}, False),
    ],
)
def test_missing_or_unusable_token_age_gets_a_warning(settings, warns):
    paths = [warning.partition(":")[0] for warning in admit(oidc(**settings)).warnings]

    assert ("spec.oidc.oauth2JWT.maxTokenAgeSeconds" in paths) is warns


def age_warnings(manifest, parent=None):
    return [warning for warning in admit(manifest, parent=parent).warnings if "maxTokenAgeSeconds" in warning]


@pytest.mark.parametrize("limit", [{}, {"maxTokenAgeSeconds": 300}])
def test_kolla_ansible_cannot_limit_the_token_age(limit):
    parent = cloud(deployedBy="kolla-ansible")

    (warning,) = age_warnings(oidc(oauth2JWT=ON | limit), parent)

    assert "kolla-ansible cannot enforce it" in warning
    assert age_warnings(oidc(oauth2JWT={"enabled": False} | limit), parent) == []


def test_backend_without_rules_or_without_oidc_gets_no_age_warning():
    without_rules = oidc(issuer="https://idp.example.org", oauth2Introspection=ON)
    del without_rules["spec"]["mappings"]

    assert age_warnings(without_rules) == age_warnings(saml()) == []


KEYCLOAK = "https://idp.example.org/realms/corp"
UNUSED_LIMIT = {"oauth2JWT": {"enabled": False, "maxTokenAgeSeconds": 300}}
STAFF = {"group": {"id": "staff"}}


@pytest.mark.parametrize(
    ("settings", "remote", "local", "warns"),
    [
        ({}, {"type": "OIDC-groups", "anyOneOf": ["staff"]}, STAFF, True),
        ({}, {"type": "OIDC-groups", "notAnyOf": ["guests"]}, STAFF, True),
        ({}, {"type": "OIDC-groups"}, {"groups": "{0}", "domain": {"name": "acme"}}, True),
        ({}, {"type": "OIDC-groups"}, {"groupIds": "{0}"}, True),
        ({}, {"type": "OIDC-projects"}, {"projectsJSON": "{0}"}, True),
        ({}, {"type": "OIDC-sub", "anyOneOf": ["ann"]}, STAFF, False),
        ({}, {"type": "OIDC-email"}, STAFF, False),
        ({"issuer": KEYCLOAK}, {"type": "OIDC-groups"}, {"groupIds": "{0}"}, False),
        ({"issuer": KEYCLOAK} | UNUSED_LIMIT, {"type": "OIDC-sub"}, STAFF, True),
        ({"oauth2JWT": {"enabled": False}}, {"type": "OIDC-sub"}, STAFF, False),
    ],
)
def test_introspection_gets_a_warning_if_an_old_token_matters(settings, remote, local, warns):
    manifest = oidc(**{"issuer": "https://idp.example.org", "oauth2Introspection": ON} | settings)
    manifest["spec"]["mappings"].append({"remote": [remote], "local": [local]})

    paths = [warning.partition(":")[0] for warning in age_warnings(manifest)]

    assert paths == ["spec.oidc.oauth2Introspection"] * warns


@pytest.mark.parametrize(("before", "after"), [(None, 60), (60, None), (60, 90), (90, 60)])
def test_hold_serves_the_shorter_token_age(before, after):
    accepted, declared = (KIND.parse(oidc(oauth2JWT=ON | {"maxTokenAgeSeconds": age})) for age in (before, after))

    assert without_removed_clients(accepted, declared).spec.oidc.max_token_age == 60


@pytest.mark.parametrize(
    ("before", "after", "widens"), [(None, 60, False), (90, 60, False), (60, 90, True), (60, None, True)]
)
def test_longer_token_age_widens_access(before, after, widens):
    effects = of_provider_setting("oauth2JWT.maxTokenAgeSeconds", before, after)

    assert effects == ({Effect.WIDENS_ACCESS} if widens else set())
