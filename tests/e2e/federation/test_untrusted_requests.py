"""Anonymous requests cannot make the deployed sidecar fetch, register or wait."""

import asyncio
import itertools
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import quote, urlencode

import pytest
from tests.e2e.federation.federated_keystone import ACME, BETA, REDIRECT
from tests.e2e.federation.raw_http import Response, exchange, send_blocking
from tests.e2e.federation.standalone import StandaloneKeystone
from tests.fakes.idp import Client, FakeIdp, Realm, User, fake_idp

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(300)]
EVIL = "evil"
WAITING = 30
"""The number of requests that wait for a hanging provider."""


@pytest.fixture
def rogue_idp(tmp_path: Path, env: StandaloneKeystone) -> Iterator[FakeIdp]:
    """A provider that no backend names. It offers discovery and registration, and the sidecar trusts its CA."""
    client = Client("keystone", (f"{env.base}{REDIRECT}",))
    with fake_idp(tmp_path, [Realm(EVIL, (User("mallory"),), (client,))], env.idp.authority, host="127.0.0.14") as idp:
        yield idp


def _bodies(env: StandaloneKeystone, rogue_idp: FakeIdp) -> Iterator[dict[str, str]]:
    """Form bodies that ask the module for discovery, logout, or to handle a provider's response."""
    evil, ours = rogue_idp.issuer(EVIL), env.idp.issuer(ACME)
    start = {"target_link_uri": f"{env.base}/v3", "x_csrf": "abc", "method": "get"}
    for issuer in (
        evil,
        f"mallory@{rogue_idp.url.removeprefix('https://')}",
        f"{ours}@{rogue_idp.url.removeprefix('https://')}",
    ):
        yield {"iss": issuer, **start}
        yield {"iss": ours, "disc_user": issuer, **start}
        yield {"disc_user": issuer, **start}
    yield {"code": "x", "state": "y", "iss": evil}
    yield {"id_token": "x.y.z", "state": "y", "iss": evil}
    yield {"error": "x", "error_description": "<script>", "state": "y", "iss": evil}
    yield {"logout_token": "x.y.z", "iss": evil}
    yield {"request_uri": f"{evil}/request", "iss": ours, **start}
    yield {"logout": f"{evil}/"}


@pytest.mark.case("S6")
async def test_form_body_cannot_make_the_sidecar_contact_another_provider(
    env: StandaloneKeystone, rogue_idp: FakeIdp
) -> None:
    known = urlencode({"iss": env.idp.issuer(ACME), "target_link_uri": f"{env.base}/v3"})
    headers = {"Content-Type": "application/x-www-form-urlencoded", "Cookie": "x_csrf=abc", "Accept": "text/html"}
    paths = [
        REDIRECT,
        f"{REDIRECT}?{known}",
        f"{REDIRECT}?x=y",
        f"{REDIRECT}?iss={quote(rogue_idp.issuer(EVIL), safe='')}",
    ]
    for body, path in itertools.product(_bodies(env, rogue_idp), paths):
        found = await exchange(env.trust, "POST", f"{env.base}{path}", headers, urlencode(body).encode())
        target = found.header("Location")
        assert target.startswith((f"{env.base}/", f"{env.idp.url}/")) or not target, (path, body, target)
        assert "<script>" not in found.text
    assert rogue_idp.journal == []


@pytest.mark.case("S6")
async def test_unknown_issuer_triggers_no_client_registration(env: StandaloneKeystone, rogue_idp: FakeIdp) -> None:
    for issuer in (rogue_idp.issuer(EVIL), f"{env.idp.issuer(ACME)}/", env.idp.issuer(ACME).upper(), env.idp.url):
        for safe in ("", ":/"):
            query = f"iss={quote(issuer, safe=safe)}&target_link_uri={quote(env.base, safe='')}/v3&x_csrf=abc"
            found = await env.raw("GET", f"{REDIRECT}?{query}", {"Cookie": "x_csrf=abc", "Accept": "text/html"})
            assert found.status != 302, (issuer, found.status)
    assert await env.token_of(ACME)
    assert rogue_idp.journal == []
    assert not env.idp.asked("POST", "/register")
    assert not env.idp.asked("GET", "/.well-known/openid-configuration")


async def test_hanging_provider_delays_only_its_own_users(env: StandaloneKeystone) -> None:
    tokens = [env.idp.token(ACME, "alice", "cli") for _ in range(WAITING)]
    url, loop = f"{env.base}{env.protected(ACME)}", asyncio.get_running_loop()

    def send(token: str) -> Response:
        return send_blocking(env.trust, "GET", url, {"Authorization": f"Bearer {token}", "Accept": "application/json"})

    with ThreadPoolExecutor(WAITING) as pool:
        requested = env.idp.asked("POST", f"{ACME}/introspect")
        env.idp.realm(ACME).answers.clear()
        held = [loop.run_in_executor(pool, send, token) for token in tokens]
        while env.idp.asked("POST", f"{ACME}/introspect") < requested + WAITING // 2:
            assert not any(item.done() for item in held)
            await asyncio.sleep(0.01)
        assert (await env.admin_login()).status == 201
        assert await env.token_of(BETA)
        assert {response.status for response in await asyncio.gather(*held)} <= {401, 500, 502, 503}
    env.idp.realm(ACME).answers.set()
    assert (await env.bearer(tokens[0])).status == 201


@pytest.mark.conformance  # waits for twenty seconds; the golden cases check the rendered limit
async def test_slow_client_is_disconnected(env: StandaloneKeystone) -> None:
    """A request that never completes would hold a worker."""
    address, port = env.proxy.url.removeprefix("http://").split(":")
    reader, writer = await asyncio.open_connection(address, int(port))
    writer.write(b"GET /v3 HTTP/1.1\r\nHost: x\r\nX-Slow: ")
    response = asyncio.ensure_future(reader.read())
    try:
        async with asyncio.timeout(60):
            while not response.done():
                writer.write(b"x")
                await asyncio.wait([response], timeout=1)
    except ConnectionError:
        await asyncio.wait([response])
    finally:
        writer.close()
    assert response.done()
    assert (await env.admin_login()).status == 201
