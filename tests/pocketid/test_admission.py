"""Admission of the five Pocket-ID kinds, in the API server's order: defaults, schema, CEL, then the webhook."""

from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.keystone import folders
from tests.keystone.folders import CASES

from moorage.pocketid.oidcclient.admission import PRIVATE
from moorage.schema.review import Review

from .admission import BY_KIND, CASE_FOLDERS, NOW, admit, complete

CLIENT = BY_KIND["PocketIDOIDCClient"]
SECRET_VALUES = ("cHJpdmF0ZS1tYXRlcmlhbA", "c3ltbWV0cmlj", "hunter2")
"""Secret values in the cases, which no message may contain."""


ALL = [param for place in CASE_FOLDERS for param in folders.cases(CASES / place / "admission")]


@pytest.mark.parametrize("folder", ALL, ids=lambda folder: f"{folder.parent.parent.name}-{folder.name}")
def test_case_matches_its_golden_verdict(folder: Path, update_cases: bool) -> None:
    case, admission = folders.plain(folder / "given.yaml"), BY_KIND[CASE_FOLDERS[folder.parent.parent.name]]
    old = complete(admission, case["old"]) if "old" in case else None
    siblings = [complete(admission, item) for item in case.get("siblings", ())]
    layer, errors, warnings = admit(admission, complete(admission, case["object"]), old, siblings)
    messages = [error.message for error in errors]
    if case["asserts"]:
        assert any(case["asserts"] in message for message in messages), messages
    else:
        assert messages == []
    assert not any(secret in message for secret in SECRET_VALUES for message in (*messages, *warnings))
    verdict = {"refusedBy": layer, "errors": messages, "warnings": warnings}
    folders.compare(folder, {"verdict.yaml": folders.text(verdict)}, update=update_cases)


@pytest.mark.parametrize("folder", ALL, ids=lambda folder: f"{folder.parent.parent.name}-{folder.name}")
def test_webhook_alone_gives_the_same_errors(folder: Path) -> None:
    """The rules must also hold with an outdated CRD."""
    case, admission = folders.plain(folder / "given.yaml"), BY_KIND[CASE_FOLDERS[folder.parent.parent.name]]
    old = complete(admission, case["old"]) if "old" in case else None
    siblings = tuple(complete(admission, item) for item in case.get("siblings", ()))
    obj = complete(admission, case["object"])
    alone = admission.judge(Review("UPDATE" if old else "CREATE", obj, old, siblings, NOW))
    want = folders.plain(folder / "want" / "verdict.yaml")
    if obj["metadata"].get("deletionTimestamp"):
        assert alone.ok
    else:
        assert set(want["errors"]) <= {error.message for error in alone.errors}
        assert alone.ok == (want["errors"] == [])


def test_client_defaults() -> None:
    spec = complete(CLIENT, client({}))["spec"]
    assert spec == {
        "isPublic": False,
        "skipConsent": False,
        "deletionPolicy": "Delete",
    }


def test_nested_defaults_apply_when_their_block_is_present() -> None:
    given = {
        "secret": {"keys": {}},
        "clientSecretRotation": {},
        "federatedIdentities": [{"issuer": "https://k.example"}],
    }
    spec = complete(CLIENT, client(given))["spec"]
    assert spec["secret"]["enabled"] is spec["secret"]["storeClientSecret"] is True
    assert spec["secret"]["keys"] == {
        "clientID": "client_id",
        "clientSecret": "client_secret",
        "issuerUrl": "issuer_url",
        "callbackUrls": "callback_urls",
        "logoutCallbackUrls": "logout_callback_urls",
        "discoveryUrl": "discovery_url",
        "authorizationUrl": "authorization_url",
        "tokenUrl": "token_url",
        "userinfoUrl": "userinfo_url",
        "jwksUrl": "jwks_url",
        "endSessionUrl": "end_session_url",
        "revocationUrl": "revocation_url",
        "resource": "resource",
        "scopes": "scopes",
    }
    assert spec["clientSecretRotation"] == {"enabled": False}
    assert "replayProtection" not in spec["federatedIdentities"][0]


@pytest.mark.parametrize("spec", [None, [], "text", {"secret": "text", "apiAccess": {}}])
def test_defaulting_tolerates_malformed_specs(spec: Any) -> None:
    """The mutating webhook runs before schema validation."""
    assert CLIENT.default(client(spec))["metadata"]["name"] == "my-app"


@pytest.mark.case("B74")
def test_conflicts_follow_the_bound_instance_and_not_the_selector() -> None:
    main, other = {"namespace": "id", "name": "main"}, {"namespace": "id", "name": "other"}
    mine = client({"clientID": "shared", "instanceSelector": {"matchLabels": {"a": "b"}}}) | {
        "status": {"instance": main}
    }
    for place, refused in ((main, True), (other, False)):
        sibling = client({"clientID": "shared"}, name="other") | {"status": {"instance": place}}
        verdict = CLIENT.judge(Review("CREATE", complete(CLIENT, mine), None, (complete(CLIENT, sibling),), NOW))
        assert [error.path for error in verdict.errors] == (["spec.clientID"] if refused else [])


@pytest.mark.case("A1")
def test_terminating_sibling_causes_no_conflict() -> None:
    sibling = complete(CLIENT, client({"clientID": "shared"}, name="other"))
    sibling["metadata"]["deletionTimestamp"] = "2026-11-30T00:00:00Z"
    obj = complete(CLIENT, client({"clientID": "shared"}))
    assert CLIENT.judge(Review("CREATE", obj, None, (sibling,), NOW)).ok


MEMBERS = st.dictionaries(st.sampled_from(["kty", "kid", "x", "crv"]), st.text(max_size=5), max_size=4)
HIDDEN = st.text(st.characters(codec="ascii", categories=["L", "N"]), min_size=12).map("Zq9{}".format)
"""Hypothesis also draws words from the source, which messages may contain. The prefix keeps them apart."""


@pytest.mark.slow
@pytest.mark.case("A4", "P2")
@settings(deadline=None)
@given(MEMBERS, st.sampled_from(sorted(PRIVATE)), HIDDEN, st.booleans())
def test_no_inline_private_key_is_admitted_or_shown(
    jwk: dict[str, str], member: str, hidden: str, wrapped: bool
) -> None:
    key: dict[str, Any] = {**jwk, member: hidden}
    entry = {"value": {"keys": [key]} if wrapped else key}
    spec = {"federatedIdentities": [{"issuer": "https://k.example", "publicKeys": [entry]}]}
    _, errors, warnings = admit(CLIENT, complete(CLIENT, client(spec)))
    assert [error.path for error in errors] == ["spec.federatedIdentities[0].publicKeys[0].value"]
    assert not any(hidden in text for text in (*warnings, *(error.message for error in errors)))


def client(spec: Any, name: str = "my-app") -> dict[str, Any]:
    kind = CLIENT.kind
    meta = {"name": name, "namespace": "apps"}
    return {"apiVersion": kind.resource.api_version, "kind": kind.kind, "metadata": meta, "spec": spec}


SUBJECT = {"issuer": "https://k.example", "subject": "wiki"}
PINNED = {**SUBJECT, "jwks": "https://keys.example"}


@pytest.mark.parametrize(
    ("before", "after", "paths"),
    [
        ([PINNED], [SUBJECT], ["spec.federatedIdentities[0].jwks"]),
        ([PINNED], [{**PINNED, "jwks": "https://k.example/.well-known/jwks.json"}], []),
        ([PINNED], [{**SUBJECT, "subject": "other"}], []),
        ([PINNED, SUBJECT], [SUBJECT], []),
        ([PINNED], [PINNED, SUBJECT], []),
    ],
)
def test_federated_identity_cannot_lose_a_line(before, after, paths):
    new, old = (complete(CLIENT, client({"federatedIdentities": entries})) for entries in (after, before))
    assert [error.path for error in admit(CLIENT, new, old)[1]] == paths


def test_claim_that_marks_a_retained_user_is_refused():
    user = BY_KIND["PocketIDUser"]
    obj = client({"customClaims": [{"key": "pocketid.internal/disabled-for", "value": "a/b"}]}) | {
        "kind": "PocketIDUser"
    }
    assert [error.path for error in admit(user, complete(user, obj))[1]] == ["spec.customClaims[0].key"]
