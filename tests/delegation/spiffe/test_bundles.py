import asyncio
import json
import shutil
import time
from types import SimpleNamespace

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from tests.real.process import poll

from moorage.core.errors import MoorageError
from moorage.delegation.config import CertificateOptions, SpiffeOptions
from moorage.delegation.errors import Unavailable
from moorage.delegation.spiffe.bundles import MAX_BUNDLE_BYTES, TrustBundles
from moorage.delegation.spiffe.tls import ServerTls

SERVER = "spiffe://td/spire/server"
HTTPS_SPIFFE = {"bundle_profile": "https_spiffe", "bundle_endpoint_spiffe_id": SERVER}


def document(ca, **members):
    return json.dumps(json.loads((ca.directory / "bundle.json").read_text()) | members)


async def failing_option(bundles):
    before = bundles.current
    with pytest.raises(MoorageError) as caught:
        await bundles.refresh()
    assert bundles.current is before
    return caught.value.what


@pytest.mark.parametrize(
    "content",
    [
        "",
        "[]",
        "{}",
        '{"keys": []}',
        '{"keys": [{"use": "x509-svid", "x5c": [1]}]}',
        '{"keys": [{"use": "jwt-svid", "kty": "EC", "kid": "a"}]}',
        "-----BEGIN CERTIFICATE-----",
    ],
)
async def test_unusable_file_stops_start_up(bundles, content):
    bundles.options.bundle_file.write_text(content)
    assert await failing_option(TrustBundles(bundles.options)) == "spiffe.bundle_file"


async def test_missing_agent_stops_start_up(tmp_path):
    options = SpiffeOptions(trust_domain="td", workload_api_socket=f"unix://{tmp_path}/missing")
    assert await failing_option(TrustBundles(options)) == "spiffe.workload_api_socket"


async def test_watch_follows_the_file_even_to_an_empty_bundle(bundles, monkeypatch):
    monkeypatch.setattr("moorage.delegation.spiffe.bundles.POLL_INTERVAL", 0.01)
    watch = asyncio.create_task(bundles.watch())
    bundles.options.bundle_file.write_text('{"keys": []}')
    await asyncio.to_thread(poll, lambda: not bundles.current.roots, what="all roots are revoked")
    watch.cancel()


async def test_last_good_bundle_is_used_until_it_is_stale(ca, bundles, time_machine):
    good = document(ca)
    bundles.options.bundle_file.unlink()
    time_machine.move_to(time.time() + 3500)
    await failing_option(bundles)
    assert await bundles.jwt_key(ca.jwt_key.thumbprint())
    time_machine.shift(101)
    with pytest.raises(Unavailable):
        await bundles.jwt_key(ca.jwt_key.thumbprint())
    bundles.options.bundle_file.write_text(good)
    await bundles.refresh()
    bundles.check()


async def test_nothing_is_trusted_before_the_first_refresh(bundles):
    with pytest.raises(Unavailable, match="trust bundle"):
        TrustBundles(bundles.options).check()


async def test_stale_bundle_is_reported_with_its_cause(bundles, time_machine):
    def cause():
        with pytest.raises(Unavailable) as caught:
            bundles.check()
        return caught.value.detail

    time_machine.move_to(int(time.time()), tick=False)
    await bundles.refresh()
    time_machine.shift(bundles.options.bundle_max_stale)
    bundles.check()

    time_machine.shift(1)
    assert "spiffe.bundle_max_stale" in cause()

    bundles.options.bundle_file.unlink()
    with pytest.raises(Unavailable):
        await bundles.jwt_key("unknown")
    assert "spiffe.bundle_file" in cause()


async def test_unknown_kid_forces_one_refresh_per_ten_seconds(bundles, other_ca, time_machine):
    time_machine.move_to(time.time(), tick=False)
    kid = other_ca.jwt_key.thumbprint()
    assert await bundles.jwt_key("unknown") is None
    shutil.copy(other_ca.directory / "bundle.json", bundles.options.bundle_file)
    time_machine.shift(9)
    assert await bundles.jwt_key(kid) is None
    time_machine.shift(2)
    assert all(await asyncio.gather(*(bundles.jwt_key(kid) for _ in range(5))))


@pytest.fixture
async def endpoint(ca, tmp_path):
    async def handle(request):
        status = 200 if request.path == "/moved" else state.status
        return web.Response(status=status, text=state.text, headers={"Location": "/moved"})

    def client(**options):
        defaults = {"bundle_endpoint": str(server.make_url("")), "bundle_endpoint_ca_file": ca.directory / "ca.pem"}
        return TrustBundles(SpiffeOptions(trust_domain="td", **defaults | options))

    state = SimpleNamespace(status=200, text=document(ca, spiffe_sequence=5), client=client, stem=tmp_path / "server")
    cert_file, key_file = ca.x509_svid(SERVER, state.stem, hosts=["127.0.0.1"])
    server = RawTestServer(handle)
    await server.start_server(ssl=ServerTls(CertificateOptions(cert_file=cert_file, key_file=key_file), None).context)
    yield state
    await server.close()


@pytest.mark.parametrize("profile", [{}, HTTPS_SPIFFE])
async def test_endpoint_is_authenticated(endpoint, ca, other_ca, profile):
    bundles = endpoint.client(**profile)
    await bundles.refresh()
    assert list(bundles.current.jwt_keys) == [ca.jwt_key.thumbprint()]
    ca.x509_svid("spiffe://td/heat", endpoint.stem, hosts=["heat.test"])
    assert await failing_option(bundles) == "spiffe.bundle_endpoint"
    other_ca.x509_svid(SERVER, endpoint.stem, hosts=["127.0.0.1"])
    assert await failing_option(bundles) == "spiffe.bundle_endpoint"


async def test_https_spiffe_trusts_only_the_latest_bundle(endpoint, other_ca):
    bundles = endpoint.client(**HTTPS_SPIFFE)
    endpoint.text = document(other_ca)
    await bundles.refresh()
    await failing_option(bundles)
    other_ca.x509_svid(SERVER, endpoint.stem)
    await bundles.refresh()


@pytest.mark.parametrize(
    ("status", "sequence", "padding"),
    [(302, 6, 0), (500, 6, 0), (200, 4, 0), (200, None, 0), (200, 6, MAX_BUNDLE_BYTES)],
)
async def test_redirect_error_rollback_or_oversized_reply(endpoint, other_ca, status, sequence, padding):
    bundles = endpoint.client()
    await bundles.refresh()
    endpoint.status, endpoint.text = status, document(other_ca, spiffe_sequence=sequence) + " " * padding
    assert await failing_option(bundles) == "spiffe.bundle_endpoint"
