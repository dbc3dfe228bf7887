"""Browser and bearer logins with LemonLDAP::NG, whose introspection names only the subject and the client."""

import pytest
from tests.e2e.federation.federated_keystone import ACME
from tests.e2e.sign_on.site import Deployed, sign_on_site
from tests.real.providers.lemonldap import USER, lemonldap

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(600)]
BY_SUBJECT = {"remote": [{"type": "HTTP_OIDC_SUB"}], "local": [{"user": {"id": "{0}", "name": "{0}"}}]}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with sign_on_site(Deployed, tmp_path_factory.mktemp("lemonldap")) as created:
        yield created


@pytest.fixture(scope="module")
def provider(site):
    with lemonldap(site.folder / "provider", site.authority, site.redirect_uri) as started:
        yield started


@pytest.fixture
def env(site, provider, field):
    age = {"maxTokenAgeSeconds": 0} if field == "oauth2Introspection" else {}  # the response has no iat
    documents = site.oidc(ACME, provider.issuer, **{field: {"enabled": True, "clientIDs": ["cli", "cli-jwt"], **age}})
    documents[-1]["spec"]["mappings"] = [BY_SUBJECT]
    site.serve(documents)
    return site.env


@pytest.mark.parametrize(
    ("field", "accepted", "refused"),
    [
        ("oauth2Introspection", ["keystone", "cli", "cli-jwt"], ["other", "other-jwt"]),
        ("oauth2JWT", ["cli-jwt"], ["cli", "other-jwt"]),
    ],
)
async def test_declared_clients_reach_the_browsers_account(env, provider, accepted, refused):
    async def login(client):
        return await env.bearer(await provider.access_token(env.new_browser(), client))

    page = await provider.sign_in(env.new_browser(), env.websso(ACME))
    user = (await env.token_details(page.token))["user"]

    assert user["name"] == USER
    for client in accepted:
        assert (await login(client)).body["user"]["id"] == user["id"], client
    for client in refused:
        assert (await login(client)).status == 401, client
