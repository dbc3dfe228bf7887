"""Anonymous requests cannot make the sidecar fetch, reveal or revoke anything."""

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import product
from urllib.parse import quote

import pytest
from tests.e2e.federation.federated_keystone import ACME, CORP, REDIRECT
from tests.keystone.service.sidecar_harness import SidecarHarness, env, forged_headers, request_sidecar
from yarl import URL

pytestmark = pytest.mark.e2e

__all__ = ["env"]
SINK = "127.0.55.9"
METHODS = ("GET", "POST", "HEAD", "PUT")


@contextmanager
def sink() -> Iterator[tuple[int, list[str]]]:
    """Yield a port that records each connection and closes it."""
    connections: list[str] = []
    with socket.create_server((SINK, 0)) as server:

        def serve() -> None:
            while True:
                try:
                    connection, peer = server.accept()
                except OSError:
                    return
                connections.append(peer[0])
                connection.close()

        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        yield server.getsockname()[1], connections
        server.shutdown(socket.SHUT_RDWR)
        thread.join()


def request_redirect_uri(
    env: SidecarHarness, query: str, method: str = "GET", path: str = REDIRECT
) -> tuple[int, dict[str, str], str]:
    """A request to the redirect URI, with the cookie that the module compares `x_csrf` with."""
    headers = {"Host": URL(env.base).authority, "Cookie": "x_csrf=abc", "Accept": "text/html", "Content-Length": "0"}
    return request_sidecar(f"{path}?{query}", headers, method)


@pytest.mark.case("S6")
@pytest.mark.parametrize("method", METHODS)
def test_unknown_issuer_in_the_query_causes_no_fetch(env: SidecarHarness, method: str) -> None:
    known, target = quote(env.idp.issuer(ACME), safe=""), quote(f"{env.base}/v3", safe="")
    tail = f"target_link_uri={target}&x_csrf=abc&method=get"
    with sink() as (port, connections):
        issuers = [f"http://{SINK}:{port}", f"https://{SINK}:{port}/x", f"me@{SINK}:{port}", f"{env.idp.issuer(ACME)}.{SINK}:{port}",
                   f"{env.idp.issuer(ACME)}@{SINK}:{port}", f"{env.idp.issuer(ACME).upper()}", ""]  # fmt: skip
        payloads = [f"iss={quote(issuer, safe=safe)}" for issuer, safe in product(issuers, ("", ":/@"))]
        payloads += [payload.replace("s", "%73", 1) for payload in payloads[:2]]
        payloads += [f"disc_user={quote(f'me@{SINK}:{port}', safe='')}", f"iss={known}%00&iss=http://{SINK}:{port}"]
        for payload in payloads:
            for query in (f"{payload}&{tail}", f"{tail}&{payload}", f"iss={known}&{payload}&{tail}", f"{payload}&iss={known}&{tail}", f"&&{payload}&&{tail}",
                          f"state=x&{payload}&{tail}", f"error=x&{payload}"):  # fmt: skip
                _, headers, _ = request_redirect_uri(env, query, method)
                assert headers.get("Location", env.idp.url).startswith(env.idp.url), query
        for path in (
            f"/{REDIRECT}",
            f"{REDIRECT}/",
            REDIRECT.replace("_", "%5F"),
            f"{REDIRECT}/.",
            f"http://x{REDIRECT}",
        ):
            request_redirect_uri(env, f"{payloads[0]}&{tail}", method, path)
        assert connections == []


@pytest.mark.case("S6")
@pytest.mark.parametrize("safe", ["", ":/", ":/?&=+,;"])
def test_login_accepts_a_configured_issuer_but_no_extra_parameters(env: SidecarHarness, safe: str) -> None:
    query = f"iss={quote(env.idp.issuer(ACME), safe=safe)}&target_link_uri={quote(env.base, safe='')}/v3"
    status, headers, _ = request_redirect_uri(env, query)
    assert (status, headers["Location"].startswith(f"{env.idp.issuer(ACME)}/")) == (302, True)
    for more in ("auth_request_params=request_uri%3Dhttp://evil.test/", "scopes=offline_access", "login_hint=x"):
        assert request_redirect_uri(env, f"{query}&{more}")[0] in (401, 403), more


@pytest.mark.case("S6")
@pytest.mark.parametrize("method", METHODS)
def test_other_module_endpoints_are_denied(env: SidecarHarness, method: str) -> None:
    for name in ("jwks", "info", "session", "refresh", "request_uri", "remove_at_cache", "revoke_session"):
        for query in (f"{name}=json", f"x=y&{name}=rsa", f"{name}="):
            assert request_redirect_uri(env, query, method)[0] in (401, 403), query


def test_provider_list_is_never_shown(env: SidecarHarness) -> None:
    for path in (f"/{REDIRECT}", f"{REDIRECT}/", REDIRECT.replace("_", "%5F"), f"{REDIRECT}/x"):
        _, _, body = request_redirect_uri(env, "x=y", path=path)
        assert env.idp.issuer(ACME) not in body
        assert quote(env.idp.issuer(ACME), safe="") not in body


# --- hop-by-hop

CONNECTIONS = (
    "{}", "close, {}", "{} , keep-alive", "x,{}", "upgrade, {}",
)  # fmt: skip


@pytest.mark.case("S9")
@pytest.mark.parametrize("shape", CONNECTIONS)
@pytest.mark.parametrize("header", ["Connection", "Proxy-Connection", "connection"])
def test_connection_header_cannot_remove_forwarding_headers(env: SidecarHarness, shape: str, header: str) -> None:
    """A proxy normally drops the headers that Connection lists."""
    named = shape.format("X-Forwarded-Host, X-Forwarded-Proto, X-Forwarded-For, Host")
    assert request_sidecar("/v3", {"Host": "x", header: named, **forged_headers()})[0] == 200
    found = env.echo.last_headers("HTTP_X_FORWARDED", "HTTP_HOST")
    assert found == {
        "HTTP_X_FORWARDED_FOR": "127.0.0.1",
        "HTTP_X_FORWARDED_PROTO": "https",
        "HTTP_X_FORWARDED_HOST": URL(env.base).authority,
        "HTTP_HOST": "x",
    }


@pytest.mark.case("S2")
@pytest.mark.parametrize("shape", CONNECTIONS)
async def test_connection_header_cannot_remove_claims(env: SidecarHarness, shape: str) -> None:
    """Dropping a claim could map the user to another identity."""
    claims = shape.format("OIDC-GROUPS, OIDC-ISS, OIDC-PREFERRED-USERNAME, MELLON-GROUPS, MELLON-IDP, Cookie")
    path = env.protected(ACME).removeprefix(env.base)
    token = env.idp.token(ACME, "alice", "cli")
    assert request_sidecar(path, {"Host": "x", "Authorization": f"Bearer {token}", "Connection": claims})[0] == 200
    assert {"HTTP_OIDC_ISS", "HTTP_OIDC_GROUPS", "HTTP_OIDC_PREFERRED_USERNAME"} <= env.echo.last_headers().keys()
    browser = env.new_browser()
    await env.sign_in(browser, CORP)
    cookie = "; ".join(map("=".join, browser.cookies("mellon").items()))
    path = URL(env.websso(CORP)).raw_path_qs
    assert request_sidecar(path, {"Host": URL(env.base).authority, "Cookie": cookie, "Connection": claims})[0] == 200
    assert {"HTTP_MELLON_IDP", "HTTP_MELLON_GROUPS"} <= env.echo.last_headers().keys()
