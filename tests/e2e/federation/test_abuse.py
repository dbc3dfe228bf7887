"""The sidecar refuses foreign targets and survives request floods."""

from urllib.parse import urlencode, urlsplit

import pytest
from tests.e2e.federation.federated_keystone import ACME, CORP, REDIRECT
from tests.e2e.federation.standalone import StandaloneKeystone
from tests.fakes.idp import User

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(300)]

FOREIGN = (
    "https://evil.example/",
    "//evil.example/",
    "/\\evil.example/",
    "https:evil.example",
    "https://127.0.0.40.evil.example/",
    "https://127.0.0.40@evil.example/",
    "javascript:alert(1)",
    "https://127.0.0.30:9/auth/websso/",
)


def _only_known_hosts(env: StandaloneKeystone, history: tuple[tuple[int, str], ...]) -> bool:
    """Whether the browser visited only Keystone, the provider and the dashboard."""
    hosts = {urlsplit(url).netloc for _, url in history}
    return hosts <= {urlsplit(url).netloc for url in (env.base, env.idp.url, env.origin)}


@pytest.mark.case("B26")
@pytest.mark.parametrize("target", FOREIGN)
async def test_logout_never_redirects_to_a_foreign_url(env: StandaloneKeystone, target: str) -> None:
    for name in ("", ACME, CORP):
        browser = env.new_browser()
        if name:
            assert (await env.sign_in(browser, name)).token
        for url in (
            f"{env.base}{REDIRECT}?{urlencode({'logout': target})}",
            env.mellon("logout", ReturnTo=target),
        ):
            page = await browser.once(url)
            location = page.headers.get("Location", "")
            assert _is_safe_redirect(env, location), (name, url, location)


@pytest.mark.case("B26")
@pytest.mark.parametrize("target", FOREIGN)
async def test_login_never_redirects_to_a_foreign_url(env: StandaloneKeystone, target: str) -> None:
    browser = env.new_browser()
    for url in (
        f"{env.base}{REDIRECT}?{urlencode({'iss': env.idp.issuer(ACME), 'target_link_uri': target, 'x_csrf': '1'})}",
        env.mellon("login", ReturnTo=target, IdP=env.idp.entity(CORP)),
        f"{env.base}{env.protected(CORP)}/mellon/login?{urlencode({'ReturnTo': target})}",
    ):
        page = await browser.once(url)
        assert _is_safe_redirect(env, page.headers.get("Location", "")), (url, page.headers)


def _is_safe_redirect(env: StandaloneKeystone, location: str) -> bool:
    """Whether the location is empty, or leads to Keystone or the provider."""
    if not location:
        return True
    parts = urlsplit(location)
    return parts.scheme == "https" and parts.netloc in {urlsplit(url).netloc for url in (env.base, env.idp.url)}


async def test_tampered_relay_state_does_not_redirect_to_a_foreign_url(env: StandaloneKeystone) -> None:
    browser = env.new_browser()
    page = await browser.sign_in(await browser.open(env.websso(CORP)), "carol")
    page = await browser.submit(page, RelayState="https://evil.example/")
    assert _only_known_hosts(env, page.history), page.history


@pytest.mark.case("B27")
async def test_untrusted_dashboard_gets_no_token(env: StandaloneKeystone) -> None:
    for origin in ("https://evil.example/auth/websso/", f"{env.origin}x", env.origin.rstrip("/") + "@evil.example/"):
        page = await env.sign_in(env.new_browser(), ACME, origin=origin)
        assert (page.status, page.token) == (401, ""), (origin, page.body[:300])


@pytest.mark.case("B21", "K10")
async def test_unfinished_logins_leave_at_most_seven_cookies(env: StandaloneKeystone) -> None:
    browser = env.new_browser()
    for _ in range(12):
        await browser.open(env.websso(ACME))
    assert len(browser.cookies("mod_auth_openidc_state")) <= 7
    assert (await env.sign_in(browser, ACME)).token


async def test_planted_state_cookies_do_not_block_a_login(env: StandaloneKeystone) -> None:
    """Another application on the same host could set them."""
    browser = env.new_browser()
    host = urlsplit(env.base).hostname or ""
    for number in range(30):
        browser.jar.kept[host, f"mod_auth_openidc_state_{number:027d}"] = ("x" * 100, "/", True)
    assert (await env.sign_in(browser, ACME)).token


@pytest.mark.parametrize("headers", ["many", "long", "cookies"])
async def test_header_flood_is_refused_and_logins_continue(env: StandaloneKeystone, headers: str) -> None:
    flood = {
        "many": {f"X-Flood-{number}": "x" for number in range(400)},
        "long": {"X-Flood": "x" * 70_000},
        "cookies": {"Cookie": "; ".join(f"mod_auth_openidc_session_{number}={'A' * 4000}" for number in range(15))},
    }[headers]
    for path in (env.protected(ACME), env.protected(CORP), "/v3"):
        found = await env.raw("GET", path, {"Accept": "application/json", **flood})
        assert (found.status != 500, found.token) == (True, ""), (path, found.status)
        if headers != "cookies":
            assert found.status in (400, 431), (path, found.status)
    assert (await env.bearer(env.idp.token(ACME, "alice", "cli"))).status == 201


@pytest.mark.case("B21")
async def test_user_with_two_hundred_groups_can_log_in(env: StandaloneKeystone) -> None:
    realm = env.idp.realm(ACME)
    many = User("frank", (*tuple(f"group-{number:04d}-of-a-large-company" for number in range(200)), "eng"))
    before, realm.users = realm.users, (*realm.users, many)
    try:
        found = await env.bearer(env.idp.token(ACME, "frank", "cli"))
        assert (found.status, await env.scoped(found.token, ACME)) == (201, ["member", "reader"])
    finally:
        realm.users = before
