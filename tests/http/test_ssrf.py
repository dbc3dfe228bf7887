"""The SSRF-protected fetch, against servers on loopback."""

import asyncio
import gzip
import ssl
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from aiohttp.abc import AbstractResolver
from aiohttp.resolver import ResolveResult
from structlog.testing import capture_logs
from tests.http.stub_server import LOOPBACK, Web, complete, head, web
from tests.real.certificates import Authority
from tests.real.ports import free_port

from moorage.core.addresses import parse_networks
from moorage.core.urls import without_user
from moorage.http.resolver import ServiceResolver
from moorage.http.sessions import Sessions
from moorage.http.ssrf import FetchFailed, Guard, UnusableRoots, unusable

LIMIT = 262144


class SequenceResolver(AbstractResolver):
    """Returns the address lists in order, and then repeats the last."""

    def __init__(self, *answers: tuple[str, ...]) -> None:
        self._answers = list(answers)

    async def resolve(self, host: str, port: int = 0, family: Any = 0) -> list[ResolveResult]:
        found = self._answers.pop(0) if len(self._answers) > 1 else self._answers[0]
        return [
            ResolveResult(hostname=host, host=item, port=port, family=10 if ":" in item else 2, proto=6, flags=0)
            for item in found
        ]

    async def close(self) -> None:
        return


async def failure_reason(url: str, guard: Guard | None = None, **options: Any) -> str:
    """Assert that the fetch fails with the generic message, and return the logged cause."""
    with capture_logs() as logs, pytest.raises(FetchFailed) as failed:
        await (guard or Guard(LOOPBACK)).fetch(url, limit=LIMIT, **options)
    assert str(failed.value) == f"fetching {without_user(url)} failed"
    assert failed.value.__cause__ is None
    return str(logs[-1]["why"])


@pytest.fixture(scope="module")
def authority() -> Authority:
    return Authority()


@pytest.fixture
def tls(authority: Authority, tmp_path: Path) -> Iterator[ssl.SSLContext]:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue(tmp_path, "server"))
    return context


# --- requests


async def test_fetch_sends_no_cookies_or_credentials() -> None:
    async with web(complete(b"hello", "Set-Cookie: a=b")) as server:
        guard = Guard(LOOPBACK)
        for _ in range(2):
            assert await guard.fetch(f"http://127.0.0.1:{server.port}/x?y=z", limit=LIMIT) == b"hello"
    first = server.requests[0].lower()
    assert first.startswith("get /x?y=z http/1.1")
    assert "accept-encoding: identity" in first
    assert not any("cookie" in item.lower() or "authorization" in item.lower() for item in server.requests)
    assert server.connections == 2


async def test_only_the_given_ca_is_trusted(authority: Authority, tls: ssl.SSLContext) -> None:
    async with web(tls=tls) as server:
        url = f"https://127.0.0.1:{server.port}/"
        assert await Guard(LOOPBACK).fetch(url, limit=LIMIT, roots=authority.pem) == b"{}"
        assert "certificate" in (await failure_reason(url)).lower()
        assert "certificate" in (await failure_reason(url, roots=Authority("another").pem)).lower()
        assert server.requests == [server.requests[0]]


async def test_certificate_name_is_verified(authority: Authority, tls: ssl.SSLContext) -> None:
    async with web(tls=tls) as server:
        guard = Guard(LOOPBACK, SequenceResolver(("127.0.0.1",)))
        assert await guard.fetch(f"https://localhost:{server.port}/", limit=LIMIT, roots=authority.pem)
        why = await failure_reason(f"https://idp.example.org:{server.port}/", guard, roots=authority.pem)
    assert "hostname mismatch" in why.lower()


@pytest.mark.parametrize(
    "roots", [b"", b" \n", b"nonsense", b"\xff\xfe", b"-----BEGIN CERTIFICATE-----\nxx\n-----END CERTIFICATE-----\n"]
)
async def test_unreadable_bundle_does_not_fall_back_to_system_cas(roots: bytes) -> None:
    with pytest.raises(UnusableRoots):
        await Guard(LOOPBACK).fetch("https://127.0.0.1/", limit=LIMIT, roots=roots)


async def test_proxy_variables_are_ignored(monkeypatch: pytest.MonkeyPatch) -> None:
    """A proxy would connect to addresses that we refuse."""
    async with web() as server, web() as proxy:
        for name in ("http_proxy", "HTTP_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"):
            monkeypatch.setenv(name, f"http://127.0.0.1:{proxy.port}")
        assert await Guard(LOOPBACK).fetch(f"http://127.0.0.1:{server.port}/", limit=LIMIT) == b"{}"
    assert not proxy.connections


# --- addresses


SPELLINGS = [
    "127.0.0.1",
    "127.1",
    "2130706433",
    "0x7f.1",
    "0177.0.0.1",
    "localhost",
    "[::ffff:127.0.0.1]",
    "[::ffff:7f00:1]",
    "0.0.0.0",
    "0",
]


@pytest.mark.case("S6")
@pytest.mark.parametrize("host", SPELLINGS)
async def test_loopback_is_refused_in_every_spelling(host: str) -> None:
    async with web() as server:
        why = await failure_reason(f"http://{host}:{server.port}/", Guard())
        assert not server.connections
    assert "is not allowed" in why or "canonical" in why


@pytest.mark.case("S6")
async def test_every_resolved_address_is_checked() -> None:
    """This defeats DNS rebinding."""
    async with web(host="127.0.0.1") as inner:
        guard = Guard(parse_networks("127.0.0.10/32"), SequenceResolver(("127.0.0.10",), ("127.0.0.1",)))
        allowed = await asyncio.start_server(Web().serve, "127.0.0.10", inner.port)
        async with allowed:
            url = f"http://idp.example.org:{inner.port}/"
            assert await guard.fetch(url, limit=LIMIT) == b"{}"
            assert "127.0.0.1 is not allowed" in await failure_reason(url, guard)
            both = Guard(guard.allowed, SequenceResolver(("127.0.0.1", "127.0.0.10")))
            assert await both.fetch(url, limit=LIMIT) == b"{}"
        assert not inner.connections


@pytest.mark.case("S6")
async def test_service_name_needs_an_allowed_cluster_ip() -> None:
    async with web() as server:
        resolver = ServiceResolver(lambda namespace, name: "127.0.0.1")
        url = f"http://keycloak.openstack.svc:{server.port}/"
        async with Sessions(resolver=resolver) as closed, Sessions(resolver=resolver, allowed=LOOPBACK) as opened:
            with pytest.raises(FetchFailed):
                await closed.fetch(url, limit=LIMIT)
            assert not server.connections
            assert await opened.fetch(url, limit=LIMIT) == b"{}"


@pytest.mark.parametrize(
    ("url", "reason"),
    [
        ("ftp://127.0.0.1/", "not an http or https URL"),
        ("file:///etc/passwd", "not an http or https URL"),
        ("https://", "not an http or https URL"),
        ("https://[::1", "not a URL"),
        ("https://127.0.0.1:99999/", "not a URL"),
        ("https://127.0.0.1:6379/", "port 6379"),
        ("https://user:word@127.0.0.1/", "user information"),
        ("https://word@127.0.0.1/", "user information"),
    ],
)
async def test_unusable_url_is_refused_without_showing_its_password(url: str, reason: str) -> None:
    assert reason in unusable(url)
    with capture_logs() as logs, pytest.raises(FetchFailed) as failed:
        await Guard(LOOPBACK).fetch(url, limit=LIMIT)
    assert "word" not in str(failed.value).replace("passwd", "")
    assert "word@" not in str(logs)


# --- responses


@pytest.mark.case("S6")
@pytest.mark.parametrize("status", ["301 Moved", "302 Found", "303 See Other", "307 Temporary", "308 Permanent"])
async def test_redirect_is_not_followed(status: str) -> None:
    async with web() as inner:
        location = f"Location: http://127.0.0.1:{inner.port}/"
        async with web(complete(b"", location, status=status)) as server:
            assert "returned 30" in await failure_reason(f"http://127.0.0.1:{server.port}/")
        assert not inner.connections


@pytest.mark.parametrize("status", ["400 Bad", "401 No", "404 Not Found", "429 Slow", "500 Oops", "503 Later"])
async def test_error_status_fails(status: str) -> None:
    async with web(complete(b"{}", status=status)) as server:
        assert f"returned {status[:3]}" in await failure_reason(f"http://127.0.0.1:{server.port}/")


@pytest.mark.case("S6")
async def test_all_failures_have_one_message() -> None:
    """Otherwise users could scan the network."""

    async def nonsense(writer: asyncio.StreamWriter) -> None:
        writer.write(b"SSH-2.0-OpenSSH_9.2\r\n")

    async with web(nonsense) as server, web(complete(status="404 No")) as other:
        messages, closed = set(), free_port()
        for guard, port in (
            (Guard(), server.port),
            (Guard(LOOPBACK), server.port),
            (Guard(LOOPBACK), other.port),
            (Guard(LOOPBACK), closed),
        ):
            with pytest.raises(FetchFailed) as failed:
                await guard.fetch(f"http://127.0.0.1:{port}/", limit=LIMIT)
            messages.add(str(failed.value).replace(f":{port}/", ":PORT/"))
    assert messages == {"fetching http://127.0.0.1:PORT/ failed"}


async def test_size_limit_is_exact() -> None:
    async with web(complete(b"a" * LIMIT)) as server:
        assert len(await Guard(LOOPBACK).fetch(f"http://127.0.0.1:{server.port}/", limit=LIMIT)) == LIMIT
    async with web(complete(b"a" * (LIMIT + 1))) as server:
        assert "more than 262144 bytes" in await failure_reason(f"http://127.0.0.1:{server.port}/")


async def test_endless_response_is_abandoned() -> None:
    sent = 0

    async def endless(writer: asyncio.StreamWriter) -> None:
        nonlocal sent
        writer.write(head("200 OK", "Transfer-Encoding: chunked"))
        while True:
            writer.write(b"10000\r\n" + b"a" * 65536 + b"\r\n")
            sent += 65536
            await writer.drain()

    async with web(endless) as server:
        assert "more than" in await failure_reason(f"http://127.0.0.1:{server.port}/")
    assert sent < 64 * LIMIT


@pytest.mark.parametrize("encode", [gzip.compress, zlib.compress])
async def test_unrequested_compression_is_decoded(encode: Callable[[bytes], bytes]) -> None:
    """Object stores do that."""
    coding = "gzip" if encode is gzip.compress else "deflate"
    async with web(complete(encode(b"hello"), f"Content-Encoding: {coding}")) as server:
        assert await Guard(LOOPBACK).fetch(f"http://127.0.0.1:{server.port}/", limit=LIMIT) == b"hello"


@pytest.mark.parametrize(
    ("body", "coding", "reason"),
    [
        (gzip.compress(b"\0" * 50_000_000), "gzip", "more than"),
        (gzip.compress(b"hello")[:-6], "gzip", "ends too early"),
        (b"hello", "gzip", "incorrect header"),
        (b"hello", "br", "content coding"),
        (gzip.compress(b"hello"), "gzip, gzip", "content coding"),
    ],
    ids=["bomb", "short", "none", "unknown", "twice"],
)
async def test_compression_bomb_and_corrupt_body_are_refused(body: bytes, coding: str, reason: str) -> None:
    async with web(complete(body, f"Content-Encoding: {coding}")) as server:
        assert reason in await failure_reason(f"http://127.0.0.1:{server.port}/")


async def test_slow_server_hits_the_total_timeout() -> None:
    reached, gone = asyncio.Event(), asyncio.Event()

    async def drip(writer: asyncio.StreamWriter) -> None:
        reached.set()
        writer.write(head("200 OK", "Content-Length: 100000"))
        try:
            while True:
                writer.write(b"a")
                await writer.drain()
                await asyncio.sleep(0.01)
        finally:
            gone.set()

    async def silent(writer: asyncio.StreamWriter) -> None:
        await left.wait()

    async with web(drip) as server, asyncio.timeout(60):
        while not reached.is_set():  # on a busy machine the time can end before the server is asked
            assert await failure_reason(f"http://127.0.0.1:{server.port}/", Guard(LOOPBACK, time=0.3))
        await gone.wait()
    left = asyncio.Event()
    async with web(silent) as server:
        assert await failure_reason(f"http://127.0.0.1:{server.port}/", Guard(LOOPBACK, time=0.3))
        left.set()


async def test_hanging_lookup_hits_the_timeout() -> None:

    class Never(SequenceResolver):
        async def resolve(self, host: str, port: int = 0, family: Any = 0) -> list[ResolveResult]:
            await asyncio.Event().wait()
            raise AssertionError

    assert await failure_reason("http://idp.example.org/", Guard(LOOPBACK, Never(()), time=0.2)) == "TimeoutError"


async def test_unknown_and_invalid_names_fail_alike() -> None:
    for host in ("does-not-exist.invalid", "a" * 70 + ".example.org", "a..b"):
        await failure_reason(f"http://{host}/")
