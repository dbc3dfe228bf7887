"""Logins with Chromium over HTTPS, which runs the pages' scripts and applies real cookie rules."""

import pytest
from tests.e2e.federation.federated_keystone import ACME, BETA, CORP, USERS
from tests.e2e.federation.standalone import StandaloneKeystone
from tests.fakes.idp import SamlFault
from tests.real.chromium import chromium, fill_in, profile, send

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(300)]


@pytest.mark.case("K21", "B40")
async def test_users_log_in_at_every_provider(env: StandaloneKeystone) -> None:
    async with chromium() as browser:
        for name in (ACME, BETA, CORP):
            async with profile(browser) as page:
                await page.goto(f"{env.dashboard.url}/")
                await page.click(f"#{name}")
                await fill_in(page, USERS[name])
                await send(page)
                await page.wait_for_url(env.origin)
                assert "Signed in" in await page.inner_text("h1")
                details = await env.token_details(env.dashboard.tokens[-1])
                assert (details["user"]["name"], details["user"]["domain"]["name"]) == (USERS[name], name)
                assert await env.scoped(env.dashboard.tokens[-1], name) == ["member", "reader"]


async def test_one_browser_logs_in_at_each_provider_in_turn(env: StandaloneKeystone) -> None:
    async with chromium() as browser, profile(browser) as page:
        for name in (ACME, CORP, BETA):
            await page.goto(env.websso(name))
            await fill_in(page, USERS[name])
            await send(page)
            await page.wait_for_url(env.origin)
        await page.goto(env.websso(CORP))
        await page.wait_for_url(env.origin)
    domains = [(await env.token_details(token))["user"]["domain"]["name"] for token in env.dashboard.tokens[-4:]]
    assert domains == [ACME, CORP, BETA, CORP]


async def test_refused_assertion_posts_no_token_to_the_dashboard(env: StandaloneKeystone) -> None:
    """The module cannot read Keycloak's default encryption."""
    before = len(env.dashboard.tokens)
    env.idp.realm(CORP).fault = SamlFault.ENCRYPTED_OAEP11
    async with chromium() as browser, profile(browser) as page:
        await page.goto(env.websso(CORP))
        await fill_in(page, USERS[CORP])
        async with page.expect_response(lambda response: response.url.endswith("/postResponse")) as answered:
            await send(page)
        assert (await answered.value).status == 400
    assert len(env.dashboard.tokens) == before
