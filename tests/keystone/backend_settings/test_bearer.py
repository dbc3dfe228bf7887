"""Admission, holds and predictions of bearer tokens and session lengths."""

from datetime import UTC, datetime

import pytest
from tests.keystone.external.federated import ISSUER, attached, cloud, oidc, saml

from moorage.keystone.backend.admission import ADMISSION, default
from moorage.keystone.backend.rollout.removals import with_shorter_sessions, without_removed_clients
from moorage.keystone.backend_settings.compare.effects import Effect, of_provider_setting
from moorage.keystone.backend_settings.mappings.simulation import try_backend
from moorage.keystone.backend_settings.render import project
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


def with_group_rule(claim, **bearer):
    manifest = oidc(claim=claim, oauth2Introspection=ON | bearer)
    groups = {"groups": "{0}", "domain": {"name": "acme"}}
    manifest["spec"]["mappings"].append({"remote": [{"type": "OIDC-groups"}], "local": [groups]})
    return manifest


def refused(manifest, parent=None):
    return [error.path for error in admit(manifest, parent=parent).errors]


@pytest.mark.parametrize(
    ("claim", "is_refused"), [("OIDC-sub", True), ("OIDC-oid", True), ("OIDC-groups", False), ("OIDC-nonce", False)]
)
def test_rule_that_matches_without_the_groups_is_refused(claim, is_refused):
    assert refused(with_group_rule(claim)) == ["spec.mappings[0].remote"] * is_refused
    assert refused(with_group_rule(claim, allowMissingClaims=True)) == []


@pytest.mark.parametrize(("claim", "is_refused"), [("OIDC-sub", True), ("OIDC-email", False)])
def test_rule_that_could_rename_a_user_is_refused(claim, is_refused):
    manifest = oidc(oauth2Introspection=ON)
    manifest["spec"]["mappings"] += oidc(claim=claim)["spec"]["mappings"]

    assert refused(manifest) == ["spec.mappings[1].remote"] * is_refused


def test_only_a_rule_with_a_user_needs_the_claims_and_the_refusal_shows_them():
    manifest = with_group_rule("OIDC-sub")
    manifest["spec"]["mappings"].append({"remote": [{"type": "OIDC-sub"}], "local": [{"group": {"id": "all"}}]})

    (error,) = admit(manifest).errors
    assert "`- type: OIDC-groups`" in error.detail

    del manifest["spec"]["mappings"]
    assert refused(manifest) == []


def test_entra_ids_refusal_explains_its_backdating():
    (error,) = admit(oidc(issuer=ENTRA_ID, oauth2JWT=ON | {"maxTokenAgeSeconds": 300})).errors

    assert "Entra ID" in error.detail
    assert "`maxTokenAgeSeconds: 600`" in error.detail


def test_stating_the_default_age_removes_nothing():
    accepted, declared = (KIND.parse(oidc(oauth2JWT=ON | {"maxTokenAgeSeconds": age})) for age in (None, 300))

    assert without_removed_clients(accepted, declared).spec == accepted.spec


def test_rule_for_browsers_excuses_no_other():
    manifest = with_group_rule("OIDC-sub")
    manifest["spec"]["mappings"][:0] = oidc(claim="OIDC-nonce")["spec"]["mappings"]

    assert refused(manifest) == ["spec.mappings[1].remote"]


def test_stored_rule_can_be_narrowed_and_moved_but_not_joined_by_another():
    stored = default(with_group_rule("OIDC-sub"))
    user, group = stored["spec"]["mappings"]
    conditions = [{"type": "OIDC-email", "notAnyOf": ["leaver@example.org"]}, {"type": "OIDC-hd", "anyOneOf": ["x"]}]

    def update(*rules):
        new = stored | {"spec": stored["spec"] | {"mappings": list(rules)}}
        return [error.path for error in ADMISSION.judge(Review("UPDATE", new, stored, (), datetime.now(UTC))).errors]

    assert update(group, user | {"remote": [*user["remote"], *conditions]}) == []
    assert update(user, group, *oidc(claim="OIDC-oid")["spec"]["mappings"]) == ["spec.mappings[2].remote"]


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


@pytest.mark.parametrize("field", FIELDS)
@pytest.mark.parametrize(
    ("issuer", "stated", "limit"), [(ISSUER, None, 300), (ENTRA_ID, None, 600), (ISSUER, 900, 900), (ISSUER, 0, None)]
)
def test_age_of_tokens_is_limited_unless_it_is_zero(field, issuer, stated, limit):
    assert (
        KIND.parse(oidc(issuer=issuer, **{field: ON | {"maxTokenAgeSeconds": stated}})).spec.oidc.max_token_age == limit
    )


@pytest.mark.parametrize("field", FIELDS)
@pytest.mark.parametrize(
    ("issuer", "age", "is_refused"),
    [(ISSUER, 14, True), (ISSUER, 15, False), (ENTRA_ID, 300, True), (ENTRA_ID, 315, False), (ENTRA_ID, 0, False)],
)
def test_age_that_no_token_can_meet_is_refused(field, issuer, age, is_refused):
    manifest = oidc(issuer=issuer, **{field: ON | {"maxTokenAgeSeconds": age}})

    assert refused(manifest) == [f"spec.oidc.{field}.maxTokenAgeSeconds"] * is_refused


@pytest.mark.parametrize(
    ("settings", "paths"),
    [
        ({}, ["valueDelimiter"]),
        ({"valueDelimiter": ";"}, []),
        ({"valueDelimiter": ";", "oauth2JWT": ON}, ["oauth2JWT.maxTokenAgeSeconds"]),
        ({"valueDelimiter": ";", "oauth2JWT": ON | {"maxTokenAgeSeconds": 300}}, ["oauth2JWT.maxTokenAgeSeconds"]),
        ({"valueDelimiter": ";", "oauth2JWT": ON | {"maxTokenAgeSeconds": 0}}, []),
    ],
)
def test_checks_that_kolla_ansible_cannot_run_must_be_waived(settings, paths):
    assert refused(oidc(**settings), cloud(deployedBy="kolla-ansible")) == [f"spec.oidc.{path}" for path in paths]


@pytest.mark.parametrize("field", FIELDS)
@pytest.mark.parametrize(
    ("before", "after", "served"),
    [(None, 60, 60), (60, None, 60), (60, 90, 60), (90, 60, 60), (0, 60, 60), (60, 0, 60), (900, None, 900)],
)
def test_hold_serves_the_shorter_stated_token_age(field, before, after, served):
    accepted, declared = (KIND.parse(oidc(**{field: ON | {"maxTokenAgeSeconds": age}})) for age in (before, after))

    assert without_removed_clients(accepted, declared).spec.oidc.max_token_age == served


@pytest.mark.parametrize(
    ("before", "after", "widens"), [(0, 60, False), (90, 60, False), (60, 90, True), (60, 0, True)]
)
def test_longer_token_age_widens_access(before, after, widens):
    effects = of_provider_setting("oauth2JWT.maxTokenAgeSeconds", before, after)

    assert effects == ({Effect.WIDENS_ACCESS} if widens else set())
