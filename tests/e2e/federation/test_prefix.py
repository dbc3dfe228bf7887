"""The sidecar under a URL prefix, behind an ingress that keeps the prefix and one that strips it."""

import json
from dataclasses import replace
from urllib.parse import urlencode

import pytest
from tests.e2e.federation.browser import Browser
from tests.e2e.federation.federated_keystone import ACME, BETA, CORP, PROTOCOLS, USERS, protected
from tests.e2e.federation.standalone import standalone_keystone

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(300)]
PREFIX = "/cloud.a/identity"


@pytest.fixture(scope="module")
def env(tmp_path_factory):
    with standalone_keystone(tmp_path_factory.mktemp("prefix"), PREFIX) as served:
        yield served


@pytest.fixture(params=["", PREFIX], ids=["kept", "stripped"])
def stripped(request):
    return request.param


@pytest.fixture
def ingress(env, stripped):
    """The site with its paths as the sidecar receives them."""
    return replace(env, base=env.base.removesuffix(stripped))


@pytest.mark.parametrize("name", [ACME, CORP])
async def test_browser_login_works(env, stripped, name):
    browser = Browser(env.trust, stripped=stripped)
    page = await env.sign_in(browser, name)
    assert page.token, page.history
    assert (await env.token_details(page.token))["user"]["name"] == USERS[name]
    assert {
        path for (_, cookie), (_, path, _) in browser.jar.kept.items() if cookie.startswith(("mod_auth", "mellon"))
    } == {f"{PREFIX}/"}


@pytest.mark.parametrize("name", [ACME, CORP])
async def test_test_login_shows_the_claims(env, stripped, name):
    claims = await env.claims_of_test_login(Browser(env.trust, stripped=stripped), name)
    assert claims["groups"] == ["eng", "ops"]


async def test_login_by_protocol_works(env, stripped):
    browser = Browser(env.trust, stripped=stripped)
    page = await browser.open(f"{env.base}/v3/auth/OS-FEDERATION/websso/mapped?{urlencode({'origin': env.origin})}")
    assert (await browser.post_saml_response(await browser.sign_in(page, USERS[CORP]))).token


async def test_bearer_login_works(ingress):
    assert (await ingress.bearer(ingress.idp.token(ACME, "alice", "cli"))).user == "alice"
    assert (await ingress.bearer(ingress.idp.token(BETA, "bob", "cli"))).status == 401


@pytest.mark.parametrize("path", ["", "/", "/v3"])
async def test_version_links_have_the_prefix(env, ingress, path):
    assert json.dumps(f"{env.base}/v3/") in (await ingress.raw("GET", path)).text


@pytest.mark.parametrize(("name", "module", "remote"), [(ACME, "OIDC", "ISS"), (CORP, "MELLON", "IDP")])
async def test_forged_headers_are_refused(ingress, name, module, remote):
    claims = {remote: ingress.remote_id(name), "PREFERRED-USERNAME": "mallory", "USERNAME": "mallory", "GROUPS": "eng"}
    claims |= {"SUB": "mallory", "SUBJECT": "mallory"}
    for separator in "-_":
        headers = {f"{module}-{claim}".replace("-", separator): value for claim, value in claims.items()}
        for path in (protected(name), protected(name, "websso"), "/v3/auth/OS-FEDERATION/websso/openid"):
            for spelled in (path, f"/{path}", f"{path}/", PREFIX + path):
                found = await ingress.raw("GET", f"{spelled}?origin={ingress.origin}", headers)
                assert found.status in (302, 303, 401, 403, 404), spelled
        identity = {"methods": ["mapped"], "mapped": {"identity_provider": name, "protocol": PROTOCOLS[name]}}
        assert (await ingress.authenticated(identity, claims=headers)).status == 401


async def test_unknown_provider_is_denied(ingress):
    assert (await ingress.raw("GET", protected("other", protocol="openid"))).status == 403
    assert "Forbidden</title>" in (await ingress.raw("GET", protected("other", "websso", "openid"))).text
