"""OIDC and SAML logins through a real Keycloak, with Chromium, a plain client and bearer tokens."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from tests.e2e.federation.federated_keystone import ACME, BETA, CORP, USERS
from tests.e2e.federation.realms import GROUPS, KeycloakFederation, backends, realms, register, rotate
from tests.e2e.federation.standalone import GATEWAY, Parts, assembled, attached
from tests.e2e.sign_on.device import PRINT_TOKEN, WITH_CLOUDS_YAML, run_as_user
from tests.real.certificates import Authority
from tests.real.chromium import chromium, fill_in, profile, send
from tests.real.keycloak import keycloak, oidc_client
from tests.real.keystone import PASSWORD
from tests.real.ports import free_port

from moorage.app.keystone.device_login import DeviceOptions, device_entry

pytestmark = [pytest.mark.acceptance, pytest.mark.e2e, pytest.mark.conformance, pytest.mark.timeout(900)]
GUIDE = Path(__file__).parents[3] / "docs" / "reference" / "failed-logins.md"


@dataclass
class StandaloneWithKeycloak(KeycloakFederation):
    """The standalone servers with Keycloak as the provider."""

    parts: Parts = None  # type: ignore[assignment]

    async def register(self, **encryption: str) -> None:
        """Register the service provider again."""
        await register(self.provider, self.parts.service_provider, **encryption)


@pytest.fixture(scope="module")
def env(tmp_path_factory: pytest.TempPathFactory) -> Iterator[StandaloneWithKeycloak]:
    folder, authority, port = tmp_path_factory.mktemp("keycloak"), Authority(), free_port(GATEWAY)
    with contextlib.ExitStack() as stack:
        provider = stack.enter_context(keycloak(folder, realms(f"https://{GATEWAY}:{port}"), authority))
        desired = asyncio.run(backends(provider))
        parts = stack.enter_context(assembled(folder, authority, port, desired))
        created = StandaloneWithKeycloak(
            parts.base, parts.server.url, None, provider.trust, PASSWORD, parts.dashboard.origin,  # type: ignore[arg-type]
            provider=provider, parts=parts,
        )  # fmt: skip
        asyncio.run(created.register())
        yield created


@pytest.fixture
async def encrypting(env: StandaloneWithKeycloak) -> AsyncIterator[StandaloneWithKeycloak]:
    """Make Keycloak encrypt assertions with its default algorithm during the test."""
    await env.register(certificate=env.parts.service_provider.certificate)
    yield env
    await env.register()


async def test_users_log_in_with_chromium(env: StandaloneWithKeycloak) -> None:
    async with chromium() as browser:
        for name in (ACME, BETA, CORP):
            async with profile(browser) as page:
                await page.goto(f"{env.parts.dashboard.url}/")
                await page.click(f"#{name}")
                await fill_in(page, USERS[name])
                await send(page)
                await page.wait_for_url(env.origin)
            details = await env.token_details(env.parts.dashboard.tokens[-1])
            assert (details["user"]["name"], details["user"]["domain"]["name"]) == (USERS[name], name)
            assert len(details["user"]["OS-FEDERATION"]["groups"]) == len(GROUPS[name])


async def test_a_bearer_token_is_introspected_over_https(env: StandaloneWithKeycloak) -> None:
    """The token's audience decides, whichever client requested it."""
    for client in ("keystone", "cli"):
        found = await env.bearer(await env.provider.token(ACME, "alice", client))
        assert (found.status, found.user, await env.scoped(found.token, ACME)) == (201, "alice", ["member", "reader"])
    for token in (
        await env.provider.token(ACME, "alice", "other"),
        await env.provider.token(BETA, "bob", "keystone"),
    ):
        assert (await env.bearer(token)).status == 401


async def test_openstack_logs_in_with_the_device_flow(env: StandaloneWithKeycloak, tmp_path: Path) -> None:
    async def approve(link: str) -> None:
        browser = env.new_browser()
        consent = (await browser.sign_in(await browser.open(link), "alice")).form
        await browser.open(consent.action, {"code": consent.fields["code"], "accept": "Yes"})

    public = {"publicClient": True, "attributes": {"oauth2.device.authorization.grant.enabled": "true"}}
    await env.provider.manage("POST", f"/{ACME}/clients", oidc_client("openstack-cli", audience="keystone") | public)
    (tmp_path / "ca.crt").write_bytes(env.provider.authority.pem)
    backend = attached((await backends(env.provider))[ACME], env.base).backend
    entry = device_entry(backend, env.base, DeviceOptions(ca_file=tmp_path / "ca.crt"))

    token = await asyncio.to_thread(run_as_user, tmp_path, entry, f"{WITH_CLOUDS_YAML}; {PRINT_TOKEN}", approve)

    assert await env.scoped(token, ACME) == ["member", "reader"]


@pytest.mark.case("B25")
async def test_session_of_one_realm_needs_a_new_login_at_another(env: StandaloneWithKeycloak) -> None:
    browser = env.new_browser()
    assert (await env.sign_in(browser, ACME)).token
    page = await browser.open(env.websso(BETA))
    assert page.url.startswith(env.provider.issuer(BETA))
    assert (await browser.sign_in(page, "bob")).token


async def test_saml_logout_ends_both_sessions(env: StandaloneWithKeycloak) -> None:
    browser = env.new_browser()
    assert (await env.sign_in(browser, CORP)).token
    page = await browser.open(env.mellon("logout", ReturnTo=f"{env.base}/v3"))
    page = await browser.post_saml_response(page)
    assert (page.status, page.url) == (200, f"{env.base}/v3"), (page.history, page.body[:300])
    page = await browser.open(env.websso(CORP))
    assert page.form is not None
    assert page.form.id == "kc-form-login"


async def test_default_encryption_is_refused_and_the_documented_one_works(
    encrypting: StandaloneWithKeycloak,
) -> None:
    """mod_auth_mellon cannot read the rsa-oaep of XML Encryption 1.1."""
    page = await encrypting.sign_in(encrypting.new_browser(), CORP)
    assert (page.status, page.token) == (400, "")
    assert "rsa-oaep-mgf1p" in GUIDE.read_text()
    certificate = encrypting.parts.service_provider.certificate
    await encrypting.register(certificate=certificate, algorithm="rsa-oaep-mgf1p")
    assert await encrypting.token_of(CORP)


async def test_new_signing_key_is_accepted_at_once(env: StandaloneWithKeycloak) -> None:
    await rotate(env.provider, ACME)
    assert await env.token_of(ACME)
    assert (await env.bearer(await env.provider.token(ACME, "alice", "cli"))).status == 201


async def test_keycloak_outage_blocks_only_new_federated_logins(
    env: StandaloneWithKeycloak,
) -> None:
    admin_logins = {name: env.new_browser() for name in (BETA, CORP)}
    for name, browser in admin_logins.items():
        assert (await env.sign_in(browser, name)).token
    token, sidecar = await env.provider.token(ACME, "alice", "cli"), env.parts.proxy.process.pid
    with env.provider.down():
        found = await env.bearer(token)
        assert (found.status, found.token) == (401, "")
        for name in (ACME, BETA, CORP):
            with pytest.raises(OSError):
                await env.token_of(name)
        for name, browser in admin_logins.items():
            assert (await browser.open(env.websso(name))).token, name
        assert (await env.admin_login()).status == 201
    assert await env.provider.is_active(ACME, token, "keystone")
    assert (await env.bearer(token)).status == 201
    for name in (ACME, BETA, CORP):
        assert await env.token_of(name)
    assert env.parts.proxy.process.pid == sidecar
