import ssl
import time
from dataclasses import replace
from datetime import timedelta
from unittest.mock import Mock

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding
from tests.delegation.spiffe.handshakes import assert_refused, handshake

from moorage.core.errors import InputError
from moorage.delegation.config import CertificateOptions
from moorage.delegation.errors import ApiError, Unavailable
from moorage.delegation.spiffe.tls import ServerTls

HEAT = "spiffe://td/heat"


@pytest.fixture
def certificate(ca, tmp_path):
    cert_file, key_file = ca.x509_svid("spiffe://td/server", tmp_path / "server", hosts=["127.0.0.1"])
    return CertificateOptions(cert_file=cert_file, key_file=key_file)


@pytest.fixture
def tls(certificate, bundles):
    return ServerTls(certificate, bundles)


@pytest.fixture
def heat(ca, tmp_path):
    return ca.x509_svid(HEAT, tmp_path / "heat")


def client_context(ca, svid=None):
    context = ssl.create_default_context(cafile=ca.directory / "ca.pem")
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    if svid:
        context.load_cert_chain(*svid)
    return context


@pytest.fixture
def intermediate(ca, other_ca):
    """An authority whose certificate `ca` has signed."""
    own = other_ca.certificate
    builder = x509.CertificateBuilder().issuer_name(ca.certificate.subject).subject_name(own.subject).serial_number(1)
    builder = builder.not_valid_before(own.not_valid_before_utc).not_valid_after(own.not_valid_after_utc)
    for item in own.extensions:
        builder = builder.add_extension(item.value, item.critical)
    return replace(other_ca, certificate=builder.public_key(own.public_key()).sign(ca.ca_key.private_key, SHA256()))


def pem(*authorities):
    return b"".join(item.certificate.public_bytes(Encoding.PEM) for item in authorities)


def test_client_certificate_is_optional(tls, ca, heat):
    assert tls.peer_id(handshake(tls, client_context(ca))[0], time.time()) is None
    assert str(tls.peer_id(handshake(tls, client_context(ca, heat))[0], time.time())) == HEAT


def test_only_a_listener_with_bundles_identifies_a_client(tls, certificate, ca, heat):
    connection, _ = handshake(tls, client_context(ca, heat))

    assert ServerTls(certificate, None).peer_id(connection, time.time()) is None
    assert tls.peer_id(None, time.time()) is None


def test_certificate_without_a_verified_chain_is_refused(tls):
    """OpenSSL keeps no chain for a resumed session."""
    assert_refused(tls, Mock(ssl.SSLObject, get_verified_chain=list))


def test_svid_is_valid_from_its_first_to_its_last_second(tls, ca, heat):
    leaf = x509.load_pem_x509_certificate(heat[0].read_bytes())
    first, last = leaf.not_valid_before_utc.timestamp(), leaf.not_valid_after_utc.timestamp()
    connection, _ = handshake(tls, client_context(ca, heat))

    for now in (first, last):
        assert str(tls.peer_id(connection, now)) == HEAT
    for now in (first - 1, last + 1):
        with pytest.raises(ApiError, match="expired or not yet valid"):
            tls.peer_id(connection, now)


@pytest.mark.parametrize("trusted", ["the root", "the intermediate", "both, and then only the intermediate"])
async def test_svid_of_an_intermediate_ca_is_accepted(tls, ca, intermediate, bundles, tmp_path, trusted):
    async def trust(*authorities):
        bundles.options.bundle_file.write_bytes(pem(*authorities))
        await bundles.refresh()

    cert_file, key_file = intermediate.x509_svid(HEAT, tmp_path / "heat")
    cert_file.write_bytes(cert_file.read_bytes() + pem(intermediate))
    await trust(*{"the root": [ca], "the intermediate": [intermediate]}.get(trusted, [ca, intermediate]))

    connection, _ = handshake(tls, client_context(ca, (cert_file, key_file)))
    if trusted.startswith("both"):
        await trust(intermediate)

    assert str(tls.peer_id(connection, time.time())) == HEAT


def test_public_listener_asks_for_no_certificate(certificate, ca, heat):
    assert handshake(ServerTls(certificate, None), client_context(ca, heat))[0].getpeercert() is None


@pytest.mark.case("T06")
@pytest.mark.case("T07")
@pytest.mark.parametrize(
    "name", ["other/heat", "TD/heat", "td//heat", "td/a/../heat", "td/a%2fb", "td/heat/", "td/*", "td"]
)
def test_foreign_or_malformed_id(tls, ca, tmp_path, name):
    assert_refused(tls, handshake(tls, client_context(ca, ca.x509_svid(f"spiffe://{name}", tmp_path / "bad")))[0])


@pytest.mark.case("T08")
@pytest.mark.parametrize(
    "replacement",
    [
        x509.SubjectAlternativeName(map(x509.UniformResourceIdentifier, [HEAT, f"{HEAT}2"])),
        x509.SubjectAlternativeName([x509.DNSName("heat.test")]),
        x509.BasicConstraints(ca=True, path_length=None),
        x509.KeyUsage(True, False, False, False, False, True, False, False, False),
        x509.KeyUsage(True, False, False, False, False, False, True, False, False),
        x509.KeyUsage(False, False, False, False, True, False, False, False, False),
    ],
    ids=["two URIs", "no URI", "CA", "keyCertSign", "cRLSign", "no digitalSignature"],
)
def test_certificate_that_is_not_an_svid(tls, ca, heat, replacement):
    leaf = x509.load_pem_x509_certificate(heat[0].read_bytes())
    builder = x509.CertificateBuilder().issuer_name(leaf.issuer).subject_name(leaf.subject).serial_number(1)
    builder = builder.not_valid_before(leaf.not_valid_before_utc).not_valid_after(leaf.not_valid_after_utc)
    for item in leaf.extensions:
        builder = builder.add_extension(replacement if item.oid == replacement.oid else item.value, item.critical)
    changed = builder.public_key(leaf.public_key()).sign(ca.ca_key.private_key, SHA256())
    heat[0].write_bytes(changed.public_bytes(Encoding.PEM))
    assert_refused(tls, handshake(tls, client_context(ca, heat))[0])


def test_kept_connection_notices_expiry_and_a_stale_bundle(tls, ca, heat, time_machine):
    kept, _ = handshake(tls, client_context(ca, heat))
    assert tls.peer_id(kept, time.time())
    assert_refused(tls, kept, later=timedelta(days=31).total_seconds())
    time_machine.move_to(time.time() + 3601)
    with pytest.raises(Unavailable):
        tls.peer_id(kept, time.time())


async def test_removing_a_root_ends_only_its_own_connections_and_sessions(tls, ca, other_ca, heat, bundles, tmp_path):
    async def trust(*authorities):
        bundles.options.bundle_file.write_text("".join((item.directory / "ca.pem").read_text() for item in authorities))
        await bundles.refresh()

    old, new = client_context(ca, heat), client_context(ca, other_ca.x509_svid(HEAT, tmp_path / "new"))
    with pytest.raises(ssl.SSLCertVerificationError):
        handshake(tls, new)
    await trust(ca, other_ca)
    (kept_old, client), (kept_new, _) = handshake(tls, old), handshake(tls, new)
    assert tls.peer_id(kept_old, time.time())
    await trust(other_ca)
    assert_refused(tls, kept_old)
    assert tls.peer_id(kept_new, time.time())
    with pytest.raises(ssl.SSLCertVerificationError):
        handshake(tls, old, client.session)


def test_certificate_rotates_once_both_files_are_replaced(tls, certificate, ca, other_ca, tmp_path):
    cert_file, key_file = other_ca.x509_svid("spiffe://td/server", tmp_path / "next", hosts=["127.0.0.1"])
    cert_file.replace(certificate.cert_file)
    handshake(tls, client_context(ca))
    key_file.replace(certificate.key_file)
    handshake(tls, client_context(other_ca))


def test_mismatched_key_stops_start_up(certificate, bundles, heat):
    heat[1].replace(certificate.key_file)
    with pytest.raises(InputError) as caught:
        ServerTls(certificate, bundles)
    assert caught.value.what == "interface_internal.cert_file"
