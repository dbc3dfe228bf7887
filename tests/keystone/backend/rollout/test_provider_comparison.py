"""What becomes of an OIDC or SAML edit, given the results of the probes."""

from dataclasses import replace

import pytest

from moorage.core.edits import HeldChange
from moorage.core.health import Check, Result
from moorage.keystone.backend.clients.federation.endpoints import Client, Endpoint, Role
from moorage.keystone.backend.clients.federation.probe import CLIENT_NOT_TESTABLE, RESPONSE_UNCLEAR
from moorage.keystone.backend.rollout.provider_comparison import (
    CHECKING,
    Change,
    Evidence,
    changes_to_test,
    hold_of,
    hold_unless_trusted,
)
from moorage.keystone.backend_settings.causes import INPUT_PENDING, PROVIDER_REJECTS, TEST_INCONCLUSIVE

TOKEN = Endpoint(Role.TOKEN, "https://idp/token", "token", client=Client("keystone", "secret"))
KEYS = Endpoint(Role.KEYS, "https://idp/keys", "keys")
LOGOUT = Endpoint(Role.LOGOUT, "https://idp/logout", "logout", is_monitored=False)
ISSUER = Endpoint(Role.ISSUER, "https://idp", "issuer", is_monitored=False)
SIGN_ON = Endpoint(Role.SIGN_ON, "https://idp/sso", "metadata")


def moved(endpoint):
    return replace(endpoint, url=f"{endpoint.url}2")


def by_role(endpoints):
    return {endpoint.role: endpoint for endpoint in endpoints}


TESTED = {
    "nothing but the edited endpoint": ([TOKEN, KEYS], [TOKEN, moved(KEYS)], False, [(KEYS, moved(KEYS))]),
    "an added endpoint, against the token endpoint": ([TOKEN], [TOKEN, KEYS], False, [(TOKEN, KEYS)]),
    "nothing without an endpoint to compare with": (
        [SIGN_ON],
        [KEYS, moved(SIGN_ON)],
        False,
        [(SIGN_ON, moved(SIGN_ON))],
    ),
    "not an address that discovery supplied": ([TOKEN, LOGOUT], [TOKEN, moved(LOGOUT)], False, []),
    "an address that was typed": ([TOKEN, LOGOUT], [TOKEN, moved(LOGOUT)], True, [(LOGOUT, moved(LOGOUT))]),
    "the issuer of the same provider": ([TOKEN, ISSUER], [TOKEN, moved(ISSUER)], True, [(ISSUER, moved(ISSUER))]),
    "all but the issuer of another provider": (
        [TOKEN, ISSUER, LOGOUT],
        [moved(TOKEN), moved(ISSUER), moved(LOGOUT)],
        True,
        [(TOKEN, moved(TOKEN)), (LOGOUT, moved(LOGOUT))],
    ),
}


@pytest.mark.parametrize(("served", "declared", "is_typed", "expected"), TESTED.values(), ids=TESTED)
def test_edit_tests(served, declared, is_typed, expected):
    assert changes_to_test(by_role(served), by_role(declared), has_typed_endpoints=is_typed) == expected


def check(result, reason="Other"):
    return Check("TokenEndpoint", result, reason, f"the probe's {result.name}", TOKEN.url)


PASSES, REFUSED, DOWN, PENDING = (check(Result[name]) for name in ("PASSED", "FAILED", "UNREACHABLE", "PENDING"))
UNCLEAR = check(Result.UNTESTABLE, RESPONSE_UNCLEAR)
ACCEPTS_ANY_SECRET = check(Result.UNTESTABLE, CLIENT_NOT_TESTABLE)
NOT_REACHABLE_FROM_HERE = check(Result.UNTESTABLE)

SECRET = Change(TOKEN, replace(TOKEN, client=Client("keystone", "new")))
ADDRESS = Change(TOKEN, moved(TOKEN))
KEYS_ADDRESS = Change(KEYS, moved(KEYS))
STORED = HeldChange("the stored rejection", "revision", "", ("spec.oidc.clientSecretRef", "token"))
REJECTED = {"rejection": STORED}
ROLLS_OUT = None


def hold(change, before, after, token=PASSES, reached=(), rejection=None):
    served = {Role.TOKEN: token, change.in_effect.role: before}
    return hold_of([change], Evidence(served, {change.declared.role: after}, dict(reached), rejection), "revision")


HOLDS = {
    "a secret that works": (SECRET, PASSES, PASSES, REJECTED, ROLLS_OUT),
    "a secret that is refused": (SECRET, PASSES, REFUSED, {}, PROVIDER_REJECTS),
    "a secret whose probe has not finished": (SECRET, PASSES, PENDING, {}, INPUT_PENDING),
    "a secret that the provider tests only at a login": (SECRET, PASSES, ACCEPTS_ANY_SECRET, REJECTED, ROLLS_OUT),
    "a secret that cannot be tested": (SECRET, PASSES, NOT_REACHABLE_FROM_HERE, {}, ROLLS_OUT),
    "a rate limit, while the served secret passes": (SECRET, PASSES, UNCLEAR, {}, TEST_INCONCLUSIVE),
    "a rate limit, after the served secret has passed": (
        SECRET,
        UNCLEAR,
        UNCLEAR,
        {"reached": {PASSES.name: TOKEN.url}},
        TEST_INCONCLUSIVE,
    ),
    "a rate limit, after another address has passed": (
        SECRET,
        UNCLEAR,
        UNCLEAR,
        {"reached": {PASSES.name: "x"}},
        ROLLS_OUT,
    ),
    "an address that is down": (ADDRESS, PASSES, DOWN, {}, PROVIDER_REJECTS),
    "an address, while both are down": (ADDRESS, DOWN, DOWN, {}, ROLLS_OUT),
    "keys that are down": (KEYS_ADDRESS, PASSES, DOWN, {}, PROVIDER_REJECTS),
    "keys that are down, while nobody can log in": (KEYS_ADDRESS, PASSES, DOWN, {"token": REFUSED}, ROLLS_OUT),
    "keys that are down, during an outage of another endpoint": (
        KEYS_ADDRESS,
        PASSES,
        DOWN,
        {"token": DOWN},
        PROVIDER_REJECTS,
    ),
    # After a rejection
    "the same refusal again": (SECRET, PASSES, REFUSED, REJECTED, PROVIDER_REJECTS),
    "an outage": (SECRET, DOWN, DOWN, REJECTED, STORED.cause),
    "a probe that has not finished": (SECRET, PASSES, PENDING, REJECTED, STORED.cause),
    "both secrets are refused": (SECRET, REFUSED, REFUSED, REJECTED, ROLLS_OUT),
    "the served secret is refused, and the provider goes down": (SECRET, REFUSED, DOWN, REJECTED, STORED.cause),
    "the same secret is refused at both addresses": (ADDRESS, REFUSED, REFUSED, REJECTED, STORED.cause),
    "another field, while both addresses are down": (KEYS_ADDRESS, DOWN, DOWN, REJECTED, ROLLS_OUT),
}


@pytest.mark.parametrize(("change", "before", "after", "history", "expected"), HOLDS.values(), ids=HOLDS)
def test_hold_of(change, before, after, history, expected):
    found = hold(change, before, after, **history)

    assert (found and found.cause) == expected


def test_saml_provider_has_no_client_to_refuse():
    evidence = Evidence({Role.SIGN_ON: PASSES}, {Role.SIGN_ON: REFUSED}, {}, None)

    assert hold_of([Change(SIGN_ON, moved(SIGN_ON))], evidence, "revision").rejects == "revision"


@pytest.mark.parametrize(
    ("served", "edit", "fields"),
    [
        (TOKEN, {"url": "https://other"}, ("token",)),
        (TOKEN, {"issuer": "https://other", "roots": b"new"}, ("token", "spec.oidc.caBundleSecretRef")),
        (TOKEN, {"roots": b"new"}, ("spec.oidc.caBundleSecretRef",)),
        (TOKEN, {"client": Client("other", "secret")}, ("spec.oidc.clientID",)),
        (TOKEN, {"client": Client("keystone", "new")}, ("spec.oidc.clientSecretRef",)),
        (TOKEN, {"client": Client("keystone", "secret", uses_pkce=True)}, ("token",)),
        (TOKEN, {"client": None}, ("token",)),
        (KEYS, {"client": TOKEN.client}, ("keys",)),
    ],
)
def test_hold_names_the_edited_fields(served, edit, fields):
    assert hold(Change(served, replace(served, **edit)), PASSES, REFUSED).fields == fields


def test_hold_names_only_the_changes_that_cause_it():
    def fields(token, keys):
        evidence = Evidence({Role.TOKEN: PASSES, Role.KEYS: PASSES}, {Role.TOKEN: token, Role.KEYS: keys}, {}, None)
        return hold_of([ADDRESS, KEYS_ADDRESS], evidence, "revision").fields

    assert fields(PASSES, DOWN) == fields(UNCLEAR, DOWN) == fields(PASSES, UNCLEAR) == ("keys",)
    assert fields(DOWN, DOWN) == ("token", "keys")


@pytest.mark.parametrize(
    ("results", "outcome"),
    [
        ([Result.PASSED, Result.UNTESTABLE], "trusted"),
        ([Result.PASSED, Result.PENDING], "checking"),
        ([Result.PASSED, Result.UNREACHABLE], "held"),
        ([Result.UNTESTABLE, Result.UNTESTABLE], "held"),
    ],
)
def test_public_cas_are_trusted_only_after_a_passed_probe(results, outcome):
    hold = HeldChange("UnsafeEdit", "r1", "")
    checks = {role: Check(role, result, "") for role, result in zip(Role, results, strict=False)}

    assert hold_unless_trusted(checks, hold) == {"trusted": None, "checking": CHECKING, "held": hold}[outcome]
