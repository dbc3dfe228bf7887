"""docs/guides/horizon.md on a real Horizon, Keystone, OpenLDAP and Keycloak, with Chromium."""

import asyncio
import contextlib
import re
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import aiohttp
import pytest
from playwright.async_api import Page
from tests.e2e import example
from tests.e2e.cloud import BACKEND, holds
from tests.e2e.federation import manifests
from tests.e2e.federation.admin import Admin
from tests.e2e.federation.federated_keystone import ACME, BETA, CORP, USERS
from tests.e2e.federation.machine import SP_METADATA, FederatedMachine, client, content, federated_machine
from tests.e2e.federation.realms import backends, realms, register
from tests.export.manifests import HORIZON_FILES, export
from tests.fakes.idp import ServiceProvider
from tests.real.certificates import Authority
from tests.real.chromium import chromium, fill_in, profile, send
from tests.real.gateway import gateway
from tests.real.horizon import horizon
from tests.real.keycloak import Keycloak, keycloak, redirect, users
from tests.real.ports import free_port

from moorage.core.meta import JsonObject
from moorage.kube import resources

pytestmark = [pytest.mark.acceptance, pytest.mark.e2e, pytest.mark.timeout(900)]
KEYCLOAK, DASHBOARD = "127.0.0.11", "127.0.0.30"
LDAP, PROJECT = example.BACKEND, "apollo"
BEHIND_PROXY = 'SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")\n'
GUIDE = Path(__file__).parents[3] / "docs/guides/horizon.md"
WITHOUT_NOVA = 'LOGIN_REDIRECT_URL = WEBROOT + "identity/"\n'


@dataclass(frozen=True)
class Site:
    """`url` is Horizon's address at the TLS proxy, and `settings` is the exported file."""

    url: str
    keystone: str
    settings: str

    def files(self, own_settings: str) -> dict[str, str]:
        name = Path(HORIZON_FILES["plain"]).name
        return {"local_settings.d/_50_own.py": own_settings, f"local_settings.d/{name}": self.settings}


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    folder, authority, port = tmp_path_factory.mktemp, Authority(), free_port(DASHBOARD)
    with contextlib.ExitStack() as stack:
        nowhere = realms("https://nowhere.example.test")
        provider = stack.enter_context(keycloak(folder("keycloak"), nowhere, authority, host=KEYCLOAK))
        machine = stack.enter_context(federated_machine(folder("machine"), authority=authority))
        url = f"https://{DASHBOARD}:{port}"
        documents = asyncio.run(_deploy(machine, provider, f"{url}/auth/websso/"))
        settings = export(folder("export"), documents).files[HORIZON_FILES["plain"]].decode()
        assert machine.federated_keystone is not None
        found = Site(url, machine.federated_keystone.keystone, settings)
        trusted = folder("ca") / "ca.crt"
        trusted.write_bytes(authority.pem)
        files = found.files(f"{BEHIND_PROXY}{WITHOUT_NOVA}OPENSTACK_SSL_CACERT = {str(trusted)!r}\n")
        ((name, source),) = re.findall(r"```python\n# (\S+)\n(.*?)```", GUIDE.read_text(), re.DOTALL)
        source = source.replace("campus", CORP)
        files[f"local_settings.d/{name}"] = source.replace("https://keystone.example.org", machine.base)
        behind = stack.enter_context(horizon(folder("horizon"), found.keystone, files))
        stack.enter_context(gateway(folder("proxy"), authority, [behind], host=DASHBOARD, port=port))
        yield found


async def _deploy(machine: FederatedMachine, provider: Keycloak, origin: str) -> list[JsonObject]:
    """Attach the backends, and return the manifests to export. The users of BETA get a role only on their domain."""
    await redirect(provider, realms(machine.base))
    await provider.manage("POST", f"/{ACME}/users", *users(("dave", ("ops",))))
    *_, keystone = manifests.keystone_manifests(machine.base, origin)
    directory = [item for item in example.manifests(machine.up.directory) if item["metadata"]["name"].startswith(LDAP)]
    federated = await backends(provider)
    for name in (ACME, CORP):
        role = {"role": "member", "project": {"name": PROJECT, "domainName": "Default"}}
        federated[name][-1]["spec"]["groups"] = [{"name": "eng", "roleAssignments": [role]}]
    federated[BETA][-1]["spec"]["groups"] = [{"name": "eng", "roleAssignments": [{"role": "member", "domain": True}]}]
    documents = [*directory, *(item for items in federated.values() for item in items)]
    async with client(machine) as api:
        env = await machine.serve(api, *directory, keystone={"federation": keystone["spec"]["federation"]})
        async with env.administrator() as admin:
            created = await admin.call("POST", "/projects", {"project": {"name": PROJECT, "domain_id": "default"}})
        await api.apply(documents)
        exported = await api.until(resources.SECRETS, SP_METADATA, lambda obj: bool(obj.get("data")))
        await register(provider, ServiceProvider.of(content(exported, "sp-metadata.xml")))
        for name in (LDAP, *federated):
            await api.until(BACKEND, name, holds("Ready"))
        await api.rolled()
        async with env.administrator() as admin:
            await _add_directory_member(admin, "fry", created["project"]["id"])
    return [keystone, *documents]


async def _add_directory_member(admin: Admin, name: str, project: str) -> None:
    [domain] = (await admin.call("GET", f"/domains?name={LDAP}"))["domains"]
    [user] = (await admin.call("GET", f"/users?domain_id={domain['id']}&name={name}"))["users"]
    [role] = (await admin.call("GET", "/roles?name=member"))["roles"]
    await admin.call("PUT", f"/projects/{project}/users/{user['id']}/roles/{role['id']}")


@pytest.fixture
async def page(site: Site, tmp_path: Path) -> AsyncIterator[Page]:
    """The login page in a new browser. The test's last page is saved as a screenshot."""
    async with chromium() as browser, profile(browser) as opened:
        await opened.goto(f"{site.url}/auth/login/")
        yield opened
        await opened.screenshot(path=tmp_path / "page.png")


async def log_in(page: Page, user: str, password: str, domain: str = "") -> None:
    await page.fill("#id_username", user)
    await page.fill("#id_password", password)
    if domain:
        await page.select_option("#id_domain", label=domain)
    async with page.expect_navigation():
        await page.click("#loginBtn")


async def choose(page: Page, provider: str) -> None:
    await page.select_option("#id_auth_type", label=provider)
    await page.click("#loginBtn")


async def sign_on(page: Page, provider: str, user: str = "") -> None:
    await choose(page, provider)
    await fill_in(page, user or USERS[provider])
    await send(page)


async def identity(page: Page) -> tuple[str, str]:
    """The user and the project in Horizon's top bar."""
    user, project = await page.inner_text(".user-name"), await page.inner_text(".context-project")
    return user.strip(), project.strip()


async def test_form_offers_passwords_first(page: Page) -> None:
    async def options(field: str) -> list[str]:
        return [text.strip() for text in await page.locator(f"{field} option").all_text_contents()]

    assert await options("#id_auth_type") == ["Keystone Credentials", ACME, BETA, CORP]
    assert await options("#id_domain") == ["Default", LDAP]


async def test_admin_logs_in_without_choosing_a_domain(site: Site, page: Page) -> None:
    await log_in(page, "admin", example.ADMIN_PASSWORD)
    assert await identity(page) == ("admin", "admin")
    await page.goto(f"{site.url}/identity/users/")
    assert "admin" in await page.inner_text("table")


async def test_directory_user_logs_in(page: Page) -> None:
    await log_in(page, "fry", "fry", LDAP)
    assert await identity(page) == ("fry", PROJECT)
    assert PROJECT in await page.inner_text("table")


@pytest.mark.parametrize("provider", [ACME, CORP], ids=["oidc", "saml"])
async def test_federated_user_logs_in(page: Page, provider: str) -> None:
    await sign_on(page, provider)
    assert await identity(page) == (USERS[provider], PROJECT)
    assert PROJECT in await page.inner_text("table")


@pytest.mark.parametrize("provider", [ACME, CORP], ids=["oidc", "saml"])
async def test_sign_out_ends_every_session(site: Site, page: Page, provider: str) -> None:
    await sign_on(page, provider)
    await page.click(".user-name")
    await page.get_by_text("Sign Out").click()
    if provider == ACME:
        await page.get_by_role("button", name="Logout").click()
    await page.get_by_text(re.compile("You are logged out|media-types")).first.wait_for()

    await page.goto(f"{site.url}/identity/")
    await choose(page, provider)
    await page.wait_for_selector("#kc-form-login")


async def test_directory_user_signs_out_to_the_form(page: Page) -> None:
    await log_in(page, "fry", "fry", LDAP)
    await page.click(".user-name")
    await page.get_by_text("Sign Out").click()
    await page.wait_for_selector("#loginBtn")


async def test_directory_user_without_a_role_is_refused(page: Page) -> None:
    await log_in(page, "leela", "leela", LDAP)
    assert "You are not authorized for any projects or domains" in await page.inner_text("form")


async def test_federated_user_without_a_role_is_refused(page: Page) -> None:
    await sign_on(page, ACME, "dave")
    assert "You are not authorized for any projects or domains" in await page.inner_text("form:has(#loginBtn)")


async def test_domain_role_gives_no_project(page: Page) -> None:
    await sign_on(page, BETA)
    assert (await page.inner_text(".user-name")).strip() == USERS[BETA]
    assert "API Access" not in await page.inner_html("#sidebar")


@pytest.mark.parametrize(
    ("own_settings", "origin"),
    [
        ("", "http://cloud.example.test/auth/websso/"),
        (BEHIND_PROXY, "https://cloud.example.test/auth/websso/"),
        (f'{BEHIND_PROXY}WEBROOT = "/dashboard/"', "https://cloud.example.test/dashboard/auth/websso/"),
    ],
    ids=["unaware-of-proxy", "behind-proxy", "webroot"],
)
async def test_origin_follows_the_settings(site: Site, tmp_path: Path, own_settings: str, origin: str) -> None:
    """Posts the login form as a TLS proxy would forward it."""
    csrf = "a" * 32
    form = {"auth_type": f"moorage_{ACME}", "region": "default", "csrfmiddlewaretoken": csrf}
    headers = {"Host": "cloud.example.test", "X-Forwarded-Proto": "https", "Cookie": f"csrftoken={csrf}"}
    headers["Referer"] = "https://cloud.example.test/"
    with horizon(tmp_path, site.keystone, site.files(own_settings)) as url:
        async with (
            aiohttp.ClientSession(headers=headers) as session,
            session.post(f"{url}/auth/login/", data=form, allow_redirects=False) as response,
        ):
            assert parse_qs(urlsplit(response.headers["Location"]).query) == {"origin": [origin]}
