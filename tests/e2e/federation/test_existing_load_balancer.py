"""A hand-run Keystone behind a load balancer that ends TLS, with a provider whose responses the test controls."""

import secrets
import ssl
import time

import pytest
from tests.e2e.federation import manifests
from tests.e2e.federation.existing import attach
from tests.e2e.federation.federated_keystone import ACME, BETA, CORP, DASHBOARD, FederatedKeystone, realms
from tests.e2e.federation.standalone import GATEWAY
from tests.fakes.idp import User, fake_idp
from tests.real.certificates import Authority
from tests.real.existing_cloud import existing_cloud
from tests.real.gateway import gateway
from tests.real.ports import free_port

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]
ANN = {"active": True, "sub": "1", "aud": "keystone", "preferred_username": "ann", "groups": ["eng"]}


@pytest.fixture(scope="module")
def env(tmp_path_factory):
    folder, authority, port = tmp_path_factory.mktemp("balanced"), Authority(), free_port(GATEWAY)
    base = f"https://{GATEWAY}:{port}/identity"
    with (
        existing_cloud(folder / "cloud", start=False) as cloud,
        fake_idp(folder / "idp", realms(base), authority) as idp,
        gateway(folder / "gateway", authority, [cloud.origin], host=GATEWAY, port=port),
    ):
        (cloud.includes / "name.conf").write_text(f"ServerName https://{GATEWAY}:{port}\n")
        idp.realm(CORP).providers.append(attach(cloud, authority, base, DASHBOARD, manifests.backends(idp)))
        yield FederatedKeystone(
            base, cloud.url, idp, ssl.create_default_context(cadata=authority.pem.decode()), cloud.password
        )


async def bearer_login(env, response, headers=None):
    token = secrets.token_hex(8)
    env.idp.realm(ACME).introspected[token] = {"iat": int(time.time())} | response
    return await env.bearer(token, headers=headers)


@pytest.mark.parametrize("name", [ACME, CORP])
async def test_browser_login_works(env, name):
    assert "member" in await env.scoped(await env.token_of(name), name)


@pytest.mark.parametrize(("issuer", "status"), [(ACME, 201), (None, 201), (BETA, 401)])
async def test_introspection_may_omit_the_issuer(env, issuer, status):
    found = await bearer_login(env, ANN | ({"iss": env.remote_id(issuer)} if issuer else {}))
    assert found.status == status, found.text


@pytest.mark.parametrize("name", [ACME, CORP])
async def test_test_login_shows_the_claims(env, name):
    claims = await env.claims_of_test_login(env.new_browser(), name)
    assert claims["groups"] == ["eng", "ops"]


async def test_header_does_not_fill_a_missing_claim(env):
    response = {name: value for name, value in ANN.items() if name != "groups"}
    assert (await bearer_login(env, response, {"OIDC-groups": "eng", "OIDC_groups": "eng"})).status == 401


async def test_name_outside_latin1_is_kept(env):
    assert (await bearer_login(env, ANN | {"sub": "2", "preferred_username": "李"})).user == "李"


@pytest.mark.parametrize("name", [ACME, CORP])
async def test_account_follows_the_subject(env, monkeypatch, name):
    async def user_id(user, subject):
        monkeypatch.setattr(env.idp.realm(name), "users", (User(user, ("eng",), subject),))
        return (await env.token_details(await env.token_of(name, user)))["user"]["id"]

    first = await user_id("kim", "first")

    assert await user_id("kim", "second") != first
    assert await user_id("renamed", "first") == first
