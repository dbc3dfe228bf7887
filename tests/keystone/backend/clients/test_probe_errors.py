"""DirectoryReachable messages for real OpenSSL, ldap3 and slapd failures."""

import re
import ssl
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from ldap3.core.exceptions import LDAPSocketReceiveError
from tests.keystone.backend.probe_targets import DUMMY_TARGET, server_replying, target
from tests.real.certificates import Authority
from tests.real.directory import Directory, corp

from moorage.core.secret import SecretText
from moorage.keystone.backend.clients.ldap.probe import probe
from moorage.keystone.backend.clients.ldap.probe_errors import describe_error
from moorage.keystone.backend.clients.ldap.result import ProbeResult as Found

PYTHON_ERROR_TEXT = re.compile(r"Error|_ssl|\[SSL|\('|Errno|cadata|wrapping")
"""Fragments of Python exceptions, which users should never see."""
NO_DIRECTORY = "does not respond with LDAP; is it ldaps://?"
NO_TLS = "does not respond with TLS; is it ldap://?"
NO_CERTIFICATE = "key ca.crt of Secret corp-ca contains no certificate: "


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Directory]:
    """One directory for all tests of this file."""
    with corp(tmp_path_factory.mktemp("slapd")) as running:
        yield running


def error_message(found: Found) -> str:
    """The error message without its address prefix. Asserts that it has no Python error text."""
    assert found.status == "False"
    assert not PYTHON_ERROR_TEXT.search(found.message), found.message
    return re.sub(r"^ldaps?://\S+: ", "", found.message)


@pytest.mark.parametrize("start_tls", [False, True])
@pytest.mark.parametrize(
    "response",
    [
        b"HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n",
        b"\x15\x03\x01\x00\x02\x02\x46",
        b"SSH-2.0-x\r\n",
        b"\x30\x84\x7f\xff\xff\xff",
        b"\x30\x0c\x02\x01\x07\x61\x07\x0a\x01\x00\x04\x00\x04\x00",
        b"\x30\x0c\x02\x01\x01\x61\x07\x0a\x01\x63\x04\x00\x24\x00",
        b"\x30\x0c\x02\x01\x01\x61\x07\x30\x01\x00\x04\x00\x04\x00",
        b"",
    ],
    ids=["http", "alert", "ssh", "endless", "other message", "unknown code", "list", "nothing"],
)
def test_non_ldap_peer_is_reported(response: bytes, start_tls: bool) -> None:
    """ldap3 raises generic exceptions for such bytes, which must not look like a bug in the probe."""
    with server_replying(response) as port:
        found = probe(replace(DUMMY_TARGET, urls=(f"ldap://127.0.0.1:{port}",), start_tls=start_tls))
    assert error_message(found) == NO_DIRECTORY


@pytest.mark.parametrize("response", [b"HTTP/1.1 400 Bad Request\r\n\r\n", b""], ids=["http", "nothing"])
def test_peer_without_tls_is_reported(response: bytes) -> None:
    with server_replying(response) as port:
        assert error_message(probe(replace(DUMMY_TARGET, urls=(f"ldaps://127.0.0.1:{port}",)))) == NO_TLS


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")  # ldap3 drops that connection unclosed
def test_hostname_mismatch_is_reported(tmp_path: Path) -> None:
    """ldap3's own message has the repr of the whole certificate."""
    authority, context = Authority(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue(tmp_path, "other", ("elsewhere.example",)))
    with server_replying(b"", context) as port:
        found = probe(replace(DUMMY_TARGET, urls=(f"ldaps://127.0.0.1:{port}",), ca=authority.pem))
    assert error_message(found) == ("its certificate is not valid for 127.0.0.1: use a host name from the certificate")


@pytest.mark.e2e
def test_swapped_plain_and_tls_ports_are_reported(served: Directory) -> None:
    assert error_message(probe(target(served, urls=(f"ldap://127.0.0.1:{served.tls_port}",)))) == NO_DIRECTORY
    assert error_message(probe(target(served, urls=(f"ldaps://127.0.0.1:{served.port}",)))) == NO_TLS


@pytest.mark.e2e
@pytest.mark.parametrize("start_tls", [False, True])
def test_unknown_ca_names_the_secret_or_the_field_to_set(served: Directory, start_tls: bool) -> None:
    url = served.url if start_tls else served.tls_url
    probed = target(served, urls=(url,), start_tls=start_tls, ca_secret="corp-ca", ca=Authority().pem)
    issuer = "(issuer: CN=Moorage test authority)"

    assert error_message(probe(probed)).endswith(f"a CA that is not in Secret corp-ca, key ca.crt {issuer}")
    assert error_message(probe(replace(probed, ca=None))).endswith(f"in spec.ldap.tls.caBundleSecretRef {issuer}")


@pytest.mark.e2e
@pytest.mark.parametrize(
    "ca", [b"\xff\xfe\x00", b"hello", b"-----BEGIN PRIVATE KEY-----\nMIIB\n-----END PRIVATE KEY-----\n", b""]
)
def test_bundle_without_a_certificate_fails_only_with_tls(served: Directory, ca: bytes) -> None:
    found = probe(target(served, urls=(served.tls_url,), ca=ca, ca_secret="corp-ca"))
    assert found.reason == "TLSFailed"
    assert error_message(found).startswith(NO_CERTIFICATE)
    assert error_message(probe(target(served, start_tls=True, ca=ca, ca_secret="corp-ca"))).startswith(NO_CERTIFICATE)
    assert probe(target(served, ca=ca)).status == "True"


@pytest.mark.e2e
def test_text_around_a_certificate_is_ignored(served: Directory) -> None:
    """Keystone ignores it too."""
    ca = "# Prüfstelle\n".encode() + served.authority.pem + b"\xff"
    assert probe(target(served, urls=(served.tls_url,), ca=ca)).status == "True"


def test_password_is_redacted_only_from_external_text() -> None:
    """Redacting a word of our own message would reveal the password."""
    probed = replace(DUMMY_TARGET, password=SecretText("ldap"))
    assert describe_error(LDAPSocketReceiveError("session terminated"), probed, "h", secure=False) == NO_DIRECTORY
    assert describe_error(LDAPSocketReceiveError("no ldap today"), probed, "h", secure=False) == "no *** today"


@pytest.mark.e2e
def test_invalid_dn_or_filter_is_reported(served: Directory) -> None:
    assert error_message(probe(target(served, base="nonsense"))).startswith("base DN nonsense is not a DN: ")
    assert error_message(probe(target(served, query="(((broken"))).endswith("see spec.ldap.users.filter: (((broken")
    assert error_message(probe(target(served, user="no dn"))) == "answers invalidDNSyntax invalid DN"


def bind_response(code: int, message: str) -> bytes:
    result = b"\x0a\x01" + bytes([code]) + b"\x04\x00\x04" + bytes([len(message)]) + message.encode()
    body = b"\x02\x01\x01\x61" + bytes([len(result)]) + result
    return b"\x30" + bytes([len(body)]) + body


@pytest.mark.parametrize(
    ("code", "message", "cause"),
    [
        (49, "AcceptSecurityContext error, data 52e, v1db1", "refuses the name or the password"),
        (49, "AcceptSecurityContext error, data 775, v1db1", "is locked"),
        (49, "AcceptSecurityContext error, data 533, v1db1", "is disabled"),
        (49, "AcceptSecurityContext error, data 701, v1db1", "account has expired"),
        (49, "AcceptSecurityContext error, data 773, v1db1", "must be changed"),
        (8, "BindSimple: Transport encryption required.", "needs TLS"),
        (19, "Exceed password retry limit. Please try later.", "is locked"),
        (53, "Account inactivated. Contact system administrator.", "is disabled"),
        (49, "password expired!", "password has expired"),
        (53, "Too many failed logins.\n", "is locked"),
        (53, "Account (Kerberos principal) is expired", "account has expired"),
        (53, "Minimum SSF not met.", "needs TLS"),
    ],
)
def test_refused_bind_names_its_cause(monkeypatch, code, message, cause):
    monkeypatch.setattr("ldap3.Server.next_message_id", lambda _: 1)
    with server_replying(bind_response(code, message)) as port:
        found = probe(replace(DUMMY_TARGET, urls=(f"ldap://127.0.0.1:{port}",), password=SecretText("s3cret")))

    assert found.bind_refused
    assert cause in error_message(found)
    assert found.account_locked == (cause == "is locked")
