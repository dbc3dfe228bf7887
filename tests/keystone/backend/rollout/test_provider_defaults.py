"""A default that differs from the value in effect is held until the manifest states a value."""

import pytest
from tests.keystone.external.federated import oidc, saml

from moorage.core.edits import FORCE_ROLLOUT
from moorage.keystone.backend.rollout.identity_gate import gate, lost_authorities_hold
from moorage.keystone.backend_settings.compare.provider_defaults import omitted_settings
from moorage.keystone.backend_settings.federation.desired import rules_of
from moorage.keystone.delivery.records.accepted import accepted_backend, record
from moorage.keystone.types.backend import KIND

ON = {"enabled": True}
CA = {"caBundleSecretRef": {"name": "ca"}}
URL = {"url": "https://idp.example.org/metadata"}
ENTRA_ID = "https://login.microsoftonline.com/tenant/v2.0"
JWT_AGE = "spec.oidc.oauth2JWT.maxTokenAgeSeconds"
INTROSPECTION_AGE = "spec.oidc.oauth2Introspection.maxTokenAgeSeconds"


def jwt(age=None, **fields):
    return oidc(oauth2JWT=ON | {"maxTokenAgeSeconds": age}, **fields)


def by_id(**fields):
    manifest = saml(sessionSeconds=300, **fields)
    manifest["spec"]["mappings"][0]["local"] = [{"user": {"id": "{0}"}}]
    return manifest


def edited(before, after):
    accepted = record(KIND.parse(before)).model_dump(mode="json", by_alias=True, exclude_none=True)
    return KIND.parse(after | {"status": {"accepted": accepted}})


def unprotected(before, after=None):
    """Return a backend whose record has only the fields of the manifest."""
    return KIND.parse((after or before) | {"status": {"accepted": {"settings": before["spec"]}}})


def held_fields(backend):
    held = gate(backend).held
    return list(held.fields) if held else []


@pytest.mark.parametrize(
    ("before", "after", "fields"),
    [
        (jwt(60), jwt(), [JWT_AGE]),
        (jwt(299), jwt(), [JWT_AGE]),
        (jwt(301), jwt(), []),
        (jwt(599, issuer=ENTRA_ID), jwt(issuer=ENTRA_ID), [JWT_AGE]),
        (jwt(0), jwt(), [JWT_AGE]),
        (jwt(300), jwt(), []),
        (jwt(600, issuer=ENTRA_ID), jwt(issuer=ENTRA_ID), []),
        (jwt(60), jwt(300), []),
        (jwt(), jwt(0), []),
        (jwt(60), oidc(), []),
        (oidc(), jwt(), []),
        (jwt(60), oidc(oauth2Introspection=ON), [INTROSPECTION_AGE]),
        (oidc(sessionSeconds=60), oidc(), ["spec.oidc.sessionSeconds"]),
        (oidc(sessionSeconds=3600), oidc(), []),
        (saml(sessionSeconds=60), saml(), ["spec.saml.sessionSeconds"]),
        (saml(sessionSeconds=3600), saml(), []),
        (jwt(60, sessionSeconds=3600), jwt(), ["spec.oidc.sessionSeconds", JWT_AGE]),
        (saml(sessionSeconds=300), saml(), []),
        (saml(valueDelimiter=";"), saml(), ["spec.saml.valueDelimiter"]),
        (oidc(valueDelimiter=";"), oidc(valueDelimiter="none"), []),
        (by_id(emptyUserID="Allow"), by_id(), ["spec.saml.emptyUserID"]),
        (saml(emptyUserID="Allow"), saml(), []),
        (oidc(**CA), oidc(), []),
        (saml(idpMetadata=URL | CA), saml(idpMetadata=URL), []),
    ],
)
def test_lost_line_is_held_if_its_default_lifts_a_limit_or_locks_users_out(before, after, fields):
    backend = edited(before, after)

    assert held_fields(backend) == fields
    if fields:
        assert record(gate(backend).backend).settings == record(KIND.parse(before)).settings


@pytest.mark.parametrize(
    ("before", "after", "fields"),
    [
        (oidc(**CA), oidc(), ["spec.oidc.caBundleSecretRef"]),
        (oidc(**CA), oidc(caBundleSecretRef={"name": "other"}), []),
        (oidc(), oidc(**CA), []),
        (oidc(sessionSeconds=3600), oidc(), []),
        (saml(idpMetadata=URL | CA), saml(idpMetadata=URL), ["spec.saml.idpMetadata.caBundleSecretRef"]),
        (saml(idpMetadata=URL | CA), saml(idpMetadata={"url": "https://idp.example.org/other"}), []),
        (saml(idpMetadata={"inline": "x"} | CA), saml(idpMetadata={"inline": "x"}), []),
    ],
)
def test_removed_ca_needs_a_test(before, after, fields):
    held = lost_authorities_hold(edited(before, after))

    assert list(held.fields if held else ()) == fields


def test_revision_of_a_removed_ca_is_stable():
    """Users' annotations store it."""
    assert lost_authorities_hold(edited(oidc(**CA), oidc())).revision == "ids-b41ead6d"


@pytest.mark.parametrize("manifest", [jwt(), jwt(300), oidc(oauth2Introspection=ON), saml(), by_id()])
def test_recorded_backend_reads_back_as_declared(manifest):
    backend = edited(manifest, manifest)

    assert accepted_backend(backend).spec == backend.spec


@pytest.mark.parametrize(
    ("manifest", "values"),
    [
        (jwt(), {JWT_AGE: 0}),
        (oidc(oauth2Introspection=ON), {INTROSPECTION_AGE: 0}),
        (saml(), {}),
        (by_id(), {"spec.saml.emptyUserID": "Allow"}),
        (jwt(3600), {}),
        (oidc(), {}),
        (saml(sessionSeconds=300), {}),
    ],
)
def test_protection_that_is_not_in_effect_is_held(manifest, values):
    backend = unprotected(manifest)
    served = gate(backend).backend

    assert held_fields(backend) == list(values)
    for path, value in values.items():
        assert f"`{path.rpartition('.')[2]}: {value}`" in gate(backend).held.message

    # The hold lasts once the served settings are recorded.
    status = backend.status.model_copy(update={"accepted": record(served)})
    assert held_fields(backend.model_copy(update={"status": status})) == list(values)


def test_rules_that_admit_no_empty_id_gain_no_waiver():
    """Otherwise the next rule would be held, or inherit it."""
    assert accepted_backend(unprotected(oidc())).spec == KIND.parse(oidc()).spec


def test_directory_has_no_such_settings():
    spec = KIND.parse(oidc()).spec.model_copy(update={"oidc": None})

    assert list(omitted_settings(spec, spec)) == []


def test_hold_quotes_the_delimiter_for_yaml():
    assert '`valueDelimiter: ";"`' in gate(edited(saml(valueDelimiter=";"), saml())).held.message


def test_held_protections_leave_logins_alone():
    assert gate(unprotected(jwt())).backend.spec.oidc.max_token_age is None
    assert "not_any_of" not in str(rules_of(gate(unprotected(by_id())).backend.spec))


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (jwt(), jwt(300)),
        (jwt(), jwt(0)),
        (by_id(), by_id(emptyUserID="Refuse")),
    ],
)
def test_stated_value_ends_the_hold(before, after):
    assert held_fields(unprotected(before, after)) == []


def test_force_covers_only_the_lost_value():
    manifest = jwt()
    manifest["metadata"]["annotations"] = {FORCE_ROLLOUT: gate(edited(jwt(60), manifest)).held.revision}

    assert held_fields(edited(jwt(60), manifest)) == []
    assert held_fields(edited(jwt(90), manifest)) == [JWT_AGE]
