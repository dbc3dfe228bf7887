"""Validation and normalization of OIDC discovery documents."""

import json
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from tests.keystone.backend.descriptors import ISSUER, discovery, discovery_bytes

from moorage.keystone.backend_settings.oidc.metadata import declared, is_same, parse
from moorage.keystone.backend_settings.render_inputs import DOCUMENT_LIMIT, Document
from moorage.keystone.connection.fault import Fault
from moorage.keystone.types.federation import OidcEndpoints


def accepted(content: bytes, issuer: str = ISSUER, *, secure: bool = True) -> Document:
    found = parse(content, issuer, secure=secure)
    assert isinstance(found, Document), found
    return found


def refused(content: bytes, issuer: str = ISSUER, *, secure: bool = True) -> Fault:
    found = parse(content, issuer, secure=secure)
    assert isinstance(found, Fault), found
    return found


def test_document_keeps_its_members_and_lists_the_sidecars_ports() -> None:
    """The browser's endpoints are not among the ports."""
    found = accepted(
        discovery_bytes(authorization_endpoint="https://idp.example.org:9999/auth", strange={"a": [1, None]})
    )
    assert json.loads(found.content) == discovery(
        authorization_endpoint="https://idp.example.org:9999/auth", strange={"a": [1, None]}
    )
    assert found.introspection_endpoint == "https://idp.example.org:8443/realms/a/introspect"
    assert found.ports == {443, 8443}
    assert (found.stale, found.fetched, found.valid_until) == (False, None, None)


@pytest.mark.case("B30")
def test_normalization_ignores_member_order_and_whitespace() -> None:
    """It must also be idempotent, because the normalized bytes are read back after a restart."""
    first = accepted(discovery_bytes())
    turned = dict(reversed(discovery().items()))
    other = accepted(json.dumps(turned, indent=7, ensure_ascii=False).encode())
    assert first.content == other.content == accepted(first.content).content


@pytest.mark.case("B30")
def test_reordered_lists_compare_equal() -> None:
    """Their order is kept, because the Apache module may prefer the first entry."""
    one = accepted(discovery_bytes(response_types_supported=["code", "none"])).content
    other = accepted(discovery_bytes(response_types_supported=["none", "code"])).content
    assert one != other
    assert is_same(one, other)
    assert not is_same(one, accepted(discovery_bytes(response_types_supported=["code"])).content)


def test_utf8_bom_is_accepted_and_utf16_is_refused() -> None:
    assert accepted(b"\xef\xbb\xbf" + discovery_bytes()).content == accepted(discovery_bytes()).content
    assert "UTF-8" in refused(discovery_bytes().decode().encode("utf-16")).message


@pytest.mark.case("B13")
@pytest.mark.parametrize(
    ("found", "fragment"),
    [
        (f"{ISSUER}/", "ends in a slash there"),
        (ISSUER.upper(), "letter case"),
        (ISSUER.replace("https", "http"), ""),
        ("https://evil.example/secret", ""),
        (f"{ISSUER} ", ""),
        (None, "it has none"),
        (7, "it has none"),
    ],
)
def test_issuer_must_match_exactly(found: Any, fragment: str) -> None:
    """The message hints at the difference without quoting the document."""
    fault = refused(discovery_bytes(issuer=found))
    assert fault.reason == "MetadataMismatch"
    assert repr(ISSUER) in fault.message
    assert fragment in fault.message
    assert "evil" not in fault.message


@pytest.mark.case("B13")
def test_extra_slash_in_the_declared_issuer_is_reported() -> None:
    assert "without it" in refused(discovery_bytes(), f"{ISSUER}/").message


@pytest.mark.parametrize("name", ["authorization_endpoint", "token_endpoint", "jwks_uri"])
@pytest.mark.parametrize("value", [None, ""])
def test_missing_required_endpoint_is_reported(name: str, value: Any) -> None:
    fault = refused(discovery_bytes(**{name: value}))
    assert fault == Fault("MetadataRefused", f"the discovery document names no {name}")


NO_URLS: list[Any] = [
    "nonsense",
    "ftp://x/",
    "https://",
    "https:///x",
    "https://a b/",
    'https://a/"',
    "https://a/\n",
    7,
    ["https://a/"],
]
NO_URLS += [
    "https://a:0/",
    "https://a:99999/",
    "https://user:word@a/",
    "javascript:alert(1)",
    "file:///etc/passwd",
    "https://a/`",
]
NO_URLS += [f"https://a/{'a' * 3000}"]


@pytest.mark.parametrize(
    "name", ["token_endpoint", "jwks_uri", "userinfo_endpoint", "introspection_endpoint", "end_session_endpoint"]
)
@pytest.mark.parametrize("value", NO_URLS)
def test_invalid_endpoint_is_reported_without_its_value(name: str, value: Any) -> None:
    fault = refused(discovery_bytes(**{name: value}))
    assert fault == Fault("MetadataRefused", f"{name} of the discovery document is not an http or https URL")


def test_an_optional_endpoint_may_be_missing_null_or_empty() -> None:
    for value in (None, ""):
        assert accepted(discovery_bytes(introspection_endpoint=value)).introspection_endpoint == ""
    content = json.dumps(discovery() | {"userinfo_endpoint": None}).encode()
    assert accepted(content).ports == {443, 8443}


@pytest.mark.parametrize("name", ["token_endpoint", "jwks_uri", "userinfo_endpoint", "introspection_endpoint"])
def test_https_document_may_not_name_http_endpoints(name: str) -> None:
    content = discovery_bytes(**{name: "http://idp.example.org/x"})
    assert f"names {name} by plain http" in refused(content).message
    assert 80 in accepted(content, secure=False).ports


@pytest.mark.parametrize(
    ("content", "fragment"),
    [
        (b"", "not JSON"),
        (b"<html><body>Log in</body></html>", "not JSON"),
        (b"[]", "not a JSON object"),
        (b'"text"', "not a JSON object"),
        (b"null", "not a JSON object"),
        (b'{"issuer": "a", "issuer": "b"}', "has a duplicate member"),
        (b'{"a": {"b": 1, "b": 1}}', "has a duplicate member"),
        (b'{"a": NaN}', "a number that is not valid JSON"),
        (b'{"a": -Infinity}', "a number that is not valid JSON"),
        (b'{"a": 1e999}', "too large"),
        (b'{"a": 9223372036854775808}', "too large"),
        (b'{"a": ' + b"9" * 5000 + b"}", "not JSON"),
        (b'{"a": "\\u0000"}', "invalid Unicode"),
        (b'{"a": "\\ud800"}', "invalid Unicode"),
        (b'{"\\udfff": 1}', "invalid Unicode"),
        (b"\xff", "not UTF-8"),
        (b"[" * 100000, "nested too deeply"),
        (b"[" * 40 + b"]" * 40, "nested too deeply"),
        (b'{"a":' * 20000 + b"1" + b"}" * 20000, "nested too deeply"),
        (b'{"a": "' + b"a" * DOCUMENT_LIMIT + b'"}', f"more than {DOCUMENT_LIMIT} bytes"),
    ],
    ids=range(20),
)  # fmt: skip
def test_malformed_document_is_refused_with_a_reason(content: bytes, fragment: str) -> None:
    fault = refused(content)
    assert fault.reason == "MetadataRefused"
    assert fragment in fault.message


def test_declared_endpoints_become_a_document() -> None:
    """It lists the response types, or mod_auth_openidc would log a warning for every request."""
    endpoints = OidcEndpoints(
        authorization_endpoint="https://idp.example.org/auth",
        token_endpoint="http://idp.internal:8080/token",
        jwksURI="https://idp.example.org/certs",
        introspection_endpoint="https://idp.example.org:444/introspect",
    )
    found = declared(ISSUER, endpoints)
    assert isinstance(found, Document)
    flows = json.loads(found.content)["response_types_supported"]
    assert ("code" in flows, sorted(flows)) == (True, flows)
    assert json.loads(found.content) == {
        "token_endpoint_auth_methods_supported": ["client_secret_basic"],
        "issuer": ISSUER,
        "response_types_supported": flows,
        "authorization_endpoint": "https://idp.example.org/auth",
        "token_endpoint": "http://idp.internal:8080/token",
        "jwks_uri": "https://idp.example.org/certs",
        "introspection_endpoint": "https://idp.example.org:444/introspect",
    }
    assert (found.ports, found.introspection_endpoint) == ({8080, 443, 444}, "https://idp.example.org:444/introspect")


def test_invalid_declared_endpoint_is_reported() -> None:
    """Such a resource has bypassed admission."""
    bad = OidcEndpoints(
        authorization_endpoint="https://a/", token_endpoint='https://a/"', jwks_uri="https://a/",
        userinfo_endpoint=None, end_session_endpoint=None, introspection_endpoint=None,
    )  # fmt: skip
    fault = declared(ISSUER, bad)
    assert fault == Fault("MetadataRefused", "token_endpoint of spec.oidc.endpoints is not an http or https URL")


JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text(), inner, max_size=4),
    max_leaves=20,
)
MEMBERS = st.sampled_from([*discovery(), "userinfo_endpoint", "end_session_endpoint"])


@pytest.mark.slow
@settings(max_examples=120, deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(
    st.one_of(st.binary(), st.dictionaries(MEMBERS, JSON).map(lambda items: json.dumps(discovery() | items).encode()))
)
def test_any_input_gives_a_document_or_a_fault(content: bytes) -> None:
    for secure in (True, False):
        match parse(content, ISSUER, secure=secure):
            case Document(content=settled):
                assert accepted(settled, secure=secure).content == settled
                assert is_same(settled, settled)
            case Fault(reason=reason, message=message):
                assert reason in ("MetadataRefused", "MetadataMismatch")
                assert "\n" not in message


@settings(max_examples=200, deadline=None)
@given(st.integers(0, len(discovery_bytes()) - 1), st.binary(max_size=3))
def test_corrupted_document_gives_a_document_or_a_fault(at: int, instead: bytes) -> None:
    content = discovery_bytes()
    assert isinstance(parse(content[:at] + instead + content[at + 1 :], ISSUER), Document | Fault)
