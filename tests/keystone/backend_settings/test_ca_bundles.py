"""Unreadable certificates never reach a shared CA file."""

import base64
from pathlib import Path

import certifi
import pytest
from tests.keystone.service.attached_backends import SETTINGS, backend, exclusion_reasons
from tests.real.certificates import Authority

from moorage.keystone.backend_settings.ca_bundles import UnusableBundle, certificates, readable
from moorage.keystone.delivery.assembly.attached import AttachedBackend
from moorage.keystone.delivery.assembly.federation import project_all

ONE, OTHER = Authority("one").pem, Authority("other").pem
BROKEN = b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
UNUSABLE = {
    "the placeholder of the example": b"put the PEM certificate of the provider's authority here",
    "no certificate": BROKEN,
    "a good one before a bad one": ONE + BROKEN,
    "a bad one before a good one": BROKEN + ONE,
    "no base64": BROKEN.replace(b"AAAA", b"?!"),
    "cut short": ONE + OTHER[: len(OTHER) // 2],
    "a key": ONE + b"-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n",
    "something that OpenSSL reads otherwise": ONE + ONE.replace(b"CERTIFICATE", b"TRUSTED CERTIFICATE"),
}


def backend_with_bundle(name: str, bundle: bytes) -> AttachedBackend:
    """A backend with this bundle."""
    found = backend(name, caBundleSecretRef={"name": f"ca-{name}"})
    secrets = {**found.inputs.secrets, f"ca-{name}": {"ca.crt": bundle}}
    return AttachedBackend(found.backend, type(found.inputs)(secrets, found.inputs.base, found.inputs.document))


@pytest.mark.case("P4")
@pytest.mark.parametrize("what", UNUSABLE)
def test_unreadable_bundle_excludes_only_its_backend(what: str) -> None:
    found = project_all([backend_with_bundle("good", ONE), backend_with_bundle("bad", UNUSABLE[what])], SETTINGS)
    assert found.attached == ("good",)
    assert found.files["ca-bundle.pem"] == ONE
    assert [(left.name, left.reason, left.fault) for left in found.excluded] == [("bad", "CABundleUnusable", True)]
    assert exclusion_reasons(found)["bad"].startswith("spec.oidc.caBundleSecretRef: key ca.crt of CA Secret ca-bad")


def test_bundles_are_normalized_and_deduplicated() -> None:
    """`openssl s_client -showcerts` adds text, and Windows adds carriage returns."""
    bundle = b"# one\r\n" + ONE.replace(b"\n", b"\r\n") + b"subject=CN = other\n" + OTHER + ONE
    assert certificates(bundle) == (ONE, OTHER)
    found = project_all([backend_with_bundle("a", bundle), backend_with_bundle("b", ONE)], SETTINGS)
    assert found.files["ca-bundle.pem"] == ONE + OTHER
    assert not any(name.endswith(".ca.pem") for name in found.files)


def test_error_does_not_quote_the_bundle() -> None:
    """The bundle may be a private key that was stored by mistake."""
    with pytest.raises(UnusableBundle) as refused:
        certificates(b"-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n-----END PRIVATE KEY-----\n")
    assert "c2VjcmV0" not in str(refused.value)


def der(pem: bytes) -> bytes:
    return base64.b64decode(b"".join(pem.strip().splitlines()[1:-1]))


def pem(content: bytes) -> bytes:
    return b"-----BEGIN CERTIFICATE-----\n" + base64.encodebytes(content) + b"-----END CERTIFICATE-----\n"


SIGNATURE = bytes.fromhex("06082a8648ce3d040302")
VERSION = bytes.fromhex("a003020102")
DER = der(ONE)
OUTSIDE = DER.rindex(SIGNATURE)
SERIAL = DER.index(b"\x02", DER.index(VERSION) + len(VERSION)) + 2
MONTH = DER.index(b"\x30\x1e\x17\x0d") + 6
MALFORMED = {
    "two certificates in one block": DER + der(OTHER),
    "something behind it": DER + b"\n",
    "another algorithm outside than inside": DER[:OUTSIDE] + SIGNATURE[:-1] + b"\x03" + DER[OUTSIDE + len(SIGNATURE) :],
    "an unknown algorithm": DER.replace(SIGNATURE, SIGNATURE[:-1] + b"\x09"),
    "version 4": DER.replace(VERSION, VERSION[:-1] + b"\x03"),
    "version 1 with extensions": DER.replace(VERSION, VERSION[:-1] + b"\x00"),
    "month 99": DER[:MONTH] + b"99" + DER[MONTH + 2 :],
    "a negative serial": DER[:SERIAL] + bytes([DER[SERIAL] | 0x80]) + DER[SERIAL + 1 :],
}
"""GnuTLS rejects a whole file for any of these, while OpenSSL ignores most."""


@pytest.mark.parametrize("what", MALFORMED)
def test_malformed_certificate_is_dropped(what: str) -> None:
    """One such certificate in the shared file would break logins for every directory."""
    assert readable(OTHER + pem(MALFORMED[what])) == (OTHER,)


def test_every_public_ca_is_accepted() -> None:
    """Some have the serial number zero, which is no longer allowed."""
    bundle = Path(certifi.where()).read_bytes()
    assert len(readable(bundle)) == bundle.count(b"-----BEGIN CERTIFICATE-----")
