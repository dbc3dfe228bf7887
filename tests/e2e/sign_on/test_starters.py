"""The backend of `init oidc` with real Keystone, Apache and `openstack`, on oidc-provider and on mocks of others."""

import asyncio
import json
import secrets
from contextlib import ExitStack
from functools import partial

import pytest
import requests
import yaml
from click.testing import CliRunner
from tests.e2e.federation import manifests
from tests.e2e.federation.federated_keystone import ACME
from tests.e2e.sign_on.device import PRINT_TOKEN, WITH_CLOUDS_YAML, run_as_user
from tests.e2e.sign_on.site import Deployed, Existing, sign_on_site
from tests.fakes.idp.vendors import AUTHENTIK, DEX, DISCOVERY, GOOGLE, OKTA, vendor_mock
from tests.real import environments, glance
from tests.real.providers.oidc_provider import PUBLIC_CLIENT, SECRET, oidc_provider

from moorage.app.keystone import device_login
from moorage.cli.init import command as init
from moorage.keystone.types.backend import KIND

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(600)]
ALL_SCOPES = "openid email profile groups"
SCOPE = {"project": {"name": "admin", "domain": {"id": "default"}}}


@pytest.fixture(scope="module", params=[Deployed, Existing])
def site(request, tmp_path_factory):
    with sign_on_site(request.param, tmp_path_factory.mktemp("site")) as created:
        yield created


@pytest.fixture
def attach(site, tmp_path):
    """Return a function that serves a provider's starter, and returns the client's settings."""

    def run(issuer, discovery_url, *options):
        (tmp_path / "secret").write_text(SECRET)
        words = (
            f"oidc --name {ACME} --issuer {issuer} --discovery-url {discovery_url} --ca-file {site.ca_file}"
            f" --client-secret-file {tmp_path}/secret --cli-client-id {PUBLIC_CLIENT} --group eng --project admin"
        )
        output = CliRunner().invoke(init, [*words.split(), *options], catch_exceptions=False).stdout
        documents = list(yaml.safe_load_all(output))
        backend = KIND.parse(documents[-1])

        # No operator runs, so do its discovery here.
        found = requests.get(documents[-1]["spec"]["oidc"].pop("providerMetadataURL"), verify=site.ca_file, timeout=60)
        endpoints = {ours: found.json().get(theirs) for ours, theirs in manifests.ENDPOINTS.items()}
        documents[-1]["spec"]["oidc"]["endpoints"] = endpoints
        site.serve(documents)
        asyncio.run(site.update_provider(ACME))

        return device_login.device_entry(backend, site.base, device_login.DeviceOptions(ca_file=site.ca_file))

    return run


@pytest.fixture
def start(site, tmp_path):
    with ExitStack() as stack:
        yield lambda vendor: stack.enter_context(vendor_mock(tmp_path / "mock", site.authority, vendor))


@pytest.fixture
def mock(request, start, attach):
    started = start(getattr(request, "param", DEX))
    attach(started.issuer, started.discovery_url)
    return started


def person(name):
    return {"preferred_username": name, "email": f"{name}@corp.test", "groups": ["eng"], "hd": "eng"}


def add_person(mock, prefix=""):
    name = prefix + secrets.token_hex(4)
    mock.people[name] = person(name)
    return name


async def browser_token(site, provider, login):
    page = await provider.sign_in(site.env.new_browser(), site.env.websso(ACME), login)
    assert page.token, (page.history, page.body)
    return page.token


def assert_one_account(site, provider, login, entry, folder, variables=""):
    in_browser = asyncio.run(browser_token(site, provider, login))
    approve = partial(provider.sign_in, site.env.new_browser(), login=login)
    in_shell = run_as_user(folder, entry, f"{WITH_CLOUDS_YAML} {variables}; {PRINT_TOKEN}", approve)

    first, second = (asyncio.run(site.env.token_details(token))["user"] for token in (in_browser, in_shell))
    assert first == second
    assert "member" in asyncio.run(site.env.scoped(in_shell, ACME))


async def credential_check(site, token):
    """Create an application credential, and return a function that tests it."""
    env = site.env
    user = (await env.token_details(token))["user"]
    async with env.administrator() as admin:
        (project,) = (await admin.call("GET", "/projects?name=admin"))["projects"]
        (role,) = (await admin.call("GET", "/roles?name=reader"))["roles"]
        (group,) = user["OS-FEDERATION"]["groups"]
        await admin.call("PUT", f"/projects/{project['id']}/groups/{group['id']}/roles/{role['id']}")

    scoped = await env.authenticated({"methods": ["token"], "token": {"id": token}}, SCOPE)
    created = await asyncio.to_thread(
        requests.post,
        f"{env.keystone}/users/{user['id']}/application_credentials",
        json={"application_credential": {"name": "job"}},
        headers={"X-Auth-Token": scoped.token},
    )
    credential = {name: created.json()["application_credential"][name] for name in ("id", "secret")}

    async def works():
        identity = {"methods": ["application_credential"], "application_credential": credential}
        return (await env.authenticated(identity)).status == 201

    assert await works()
    return works


@pytest.mark.parametrize("vendor", [DEX, OKTA, AUTHENTIK], ids=["dex", "okta", "authentik"])
def test_person_has_one_account(site, start, attach, tmp_path, vendor):
    mock = start(vendor)

    assert_one_account(site, mock, add_person(mock), attach(mock.issuer, mock.discovery_url), tmp_path)


def test_person_has_one_account_at_google(site, start, attach, tmp_path, monkeypatch):
    mock = start(GOOGLE)
    monkeypatch.setattr(device_login, "GOOGLE", mock.issuer)
    entry = attach(mock.issuer, mock.discovery_url, "--groups-claim", "hd")
    plugins = environments.install_moorage_auth(glance.environment(), tmp_path / "plugins")
    check = partial(assert_one_account, site, mock, add_person(mock), entry, tmp_path)

    check(f"PYTHONPATH={plugins} OS_CLIENT_SECRET={PUBLIC_CLIENT}-secret")
    with pytest.raises(AssertionError, match="invalid_client"):
        check(f"PYTHONPATH={plugins} OS_CLIENT_SECRET=wrong")


@pytest.mark.parametrize("kind", ["id", "access"])
def test_person_has_one_account_at_oidc_provider(site, attach, tmp_path, kind):
    with oidc_provider(tmp_path / "oidc", site.authority, site.redirect_uri) as provider:
        provider.people.put(kind, person(kind))
        entry = attach(provider.issuer, provider.issuer + DISCOVERY, "--cli-token", kind)

        assert_one_account(site, provider, kind, entry, tmp_path)


async def test_other_client_or_issuer_is_refused(site, mock):
    token = partial(mock.id_token, add_person(mock), PUBLIC_CLIENT, ALL_SCOPES)

    assert (await site.env.bearer(token())).status == 201
    for changes in ({"aud": "other"}, {"iss": f"{mock.url}/application/o/other/"}, {"nonce": "1"}):
        assert (await site.env.bearer(token(**changes))).status == 401


async def test_narrow_token_takes_nothing_away(site, mock):
    name = add_person(mock)
    works = await credential_check(site, await browser_token(site, mock, name))
    narrow = mock.id_token(name, PUBLIC_CLIENT, "openid email profile")

    for headers in ({}, {"OIDC-nonce": "1", "OIDC_nonce": "1"}):
        assert (await site.env.bearer(narrow, headers=headers)).status == 401
    assert await works()

    mock.people[name]["groups"] = []
    await browser_token(site, mock, name)
    assert not await works()


@pytest.mark.parametrize(("mock", "left"), [(DEX, ["other"]), (AUTHENTIK, [])], indirect=["mock"])
async def test_command_line_login_applies_a_removal(site, mock, left):
    name = add_person(mock)
    works = await credential_check(site, await browser_token(site, mock, name))

    mock.people[name]["groups"] = left

    assert (await site.env.bearer(mock.id_token(name, PUBLIC_CLIENT, ALL_SCOPES))).status == 201
    assert not await works()


async def test_claims_keep_their_characters(site, mock):
    name = add_person(mock, "李é")

    page = await mock.sign_in(site.env.new_browser(), f"{site.base}{site.env.protected(ACME)}/claims", name)

    assert json.loads(page.body)["claims"]["sub"] == name


async def test_sign_out_needs_no_logout_at_the_provider(site, mock):
    browser = site.env.new_browser()
    await mock.sign_in(browser, site.env.websso(ACME), add_person(mock))
    assert (await browser.open(site.env.websso(ACME))).token

    for _ in ("with a session", "without one"):
        page = await browser.open(f"{site.redirect_uri}?logout=")

        assert (page.status, "Logged Out" in page.body) == (200, True)
        assert (await browser.open(site.env.websso(ACME))).url.startswith(mock.url)
