"""How a workload's token is parsed, and which rules its claims must meet."""

import json

import pytest
from joserfc.util import urlsafe_b64encode

from moorage.delegation.workloads.models import WorkloadGrantee
from moorage.delegation.workloads.tokens import MAX_LENGTH, parse_token

NOW = 1_000_000
URL = "https://delegation.test/v4/workloads/ada/csi"
CLAIMS = {"iss": "cluster", "sub": "csi", "aud": URL, "iat": NOW, "exp": NOW + 600}


def encoded(header=None, **claims):
    """A claim that is None is left out. The signature is a placeholder, because this module does not verify it."""
    payload = {name: value for name, value in (CLAIMS | claims).items() if value is not None}
    parts = [urlsafe_b64encode(json.dumps(part).encode()).decode() for part in (header or {"kid": "key"}, payload)]
    return ".".join([*parts, "signature"])


def token(**claims):
    return parse_token(encoded(**claims))


def test_token_is_parsed_without_surrounding_space():
    parsed = parse_token(f" {encoded()}\n")

    assert (parsed.text, parsed.key_id, parsed.issuer, parsed.subject) == (encoded(), "key", "cluster", "csi")
    assert parsed.claims == CLAIMS


MALFORMED = {
    "empty": "",
    "no signature": encoded().removesuffix("signature"),
    "four parts": f"{encoded()}.more",
    "not JSON": "abcd.abcd.abcd",
    "no key ID": encoded({"alg": "ES256"}),
    "a critical extension": encoded({"kid": "key", "crit": ["b64"]}),
    "no subject": encoded(sub=None),
    "a number as the subject": encoded(sub=1),
}


@pytest.mark.parametrize("text", MALFORMED.values(), ids=MALFORMED)
def test_malformed_text_is_no_token(text):
    assert parse_token(text) is None


def test_size_limit():
    assert parse_token(encoded().ljust(MAX_LENGTH, "a"))
    assert parse_token(encoded().ljust(MAX_LENGTH + 1, "a")) is None


@pytest.mark.parametrize(
    ("required", "presented", "matches"),
    [
        ("main", "main", True),
        ("main", "Main", False),
        ("main", ["main"], False),
        ("None", None, False),
        ("5", 5, True),
        ("5", 50, False),
        ("5.0", 5.0, False),
        ("true", True, True),
        ("true", 1, False),
        ("true", False, False),
        ("false", False, True),
        ("True", True, False),
    ],
)
def test_claim_must_match_exactly(required, presented, matches):
    grantee = WorkloadGrantee(name="csi", issuer="cluster", subject="csi", claims={"ref": required}, keys=())

    assert token(ref=presented).has_claims_of(grantee) is matches
    assert token(ref=presented).differing_claims(grantee) == ({} if matches else {"ref": required})


def test_subject_must_match():
    grantee = WorkloadGrantee(name="csi", issuer="cluster", subject="other", claims={}, keys=())

    assert token().differing_claims(grantee) == {"sub": "other"}


@pytest.mark.parametrize(
    ("claims", "reasons"),
    [
        ({}, []),
        ({"aud": [URL]}, []),
        ({"aud": [URL, "other"]}, ["aud: must be"]),
        ({"aud": f"{URL}-other"}, ["aud: must be"]),
        ({"aud": None}, ["aud: Field required"]),
        ({"exp": str(NOW + 600)}, ["exp: Input should be a valid number"]),
        ({"iat": NOW - 100, "exp": NOW - 59}, []),
        ({"iat": NOW - 100, "exp": NOW - 60}, ["exp: has passed"]),
        ({"iat": NOW + 60, "nbf": NOW + 60}, []),
        ({"iat": NOW + 61}, ["iat or nbf: is in the future"]),
        ({"nbf": NOW + 61}, ["iat or nbf: is in the future"]),
        ({"exp": NOW + 1}, []),
        ({"exp": NOW}, ["exp: must be within 600 seconds after iat, not 0;"]),
        ({"exp": NOW + 601}, ["exp: must be within 600 seconds after iat, not 601;"]),
        ({"event_name": "pull_request"}, []),
        ({"event_name": "pull_request_target"}, ["event_name: "]),
        ({"aud": "other", "nbf": NOW + 61}, ["aud: must be", "iat or nbf: "]),
    ],
    ids=str,
)
def test_each_broken_rule_is_named(claims, reasons):
    problems = list(token(**claims).problems(URL, 600, NOW))

    assert len(problems) == len(reasons), problems
    assert all(map(str.startswith, problems, reasons, strict=False)), problems


def test_audit_has_only_bounded_identifiers():
    pod = {"kubernetes.io": {"pod": {"name": "csi-0"}}}

    details = token(jti="x" * 256, run_id=7, job_id=["list"], email="ada@example.test", **pod).audit_details()

    assert details == {"key_id": "key", "jti": "x" * 255, "pod": "csi-0", "run_id": "7"}
