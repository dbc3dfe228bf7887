"""Tokens from the real service, obtained by the plugins and validated by each real middleware."""

import configparser
import re
from asyncio import to_thread
from contextlib import closing

import pytest
import requests
from keystoneauth1.exceptions import Forbidden
from keystoneauth1.identity.v3 import Token
from keystoneauth1.session import Session
from keystoneclient.v3 import Client
from keystonemiddleware import auth_token, external_oauth2_token
from tests.delegation.harness import HEAT
from tests.delegation.integrations.wsgi import protect
from tests.real.glance import ROOT
from tests.real.keystone import PASSWORD

from moorage_auth import middleware
from moorage_auth.exceptions import OperationExpired
from moorage_auth.plugins import OnBehalfOf, ServiceGrant, exchange_or_forward

pytestmark = pytest.mark.e2e
ROUTES = ("filter", "facade", "introspection")


def documented_introspection_options():
    guide = (ROOT / "docs/delegation/integrate-a-service.md").read_text()
    parser = configparser.ConfigParser()
    parser.read_string(re.search(r"\[ext_oauth2_auth\][^`]*", guide)[0])
    return dict(parser["ext_oauth2_auth"])


@pytest.fixture
async def service(start):
    return await start(delegation={"human_grantees": True})


@pytest.fixture
async def routes(service, cloud, filter_clock):
    """An image service behind each route, with `auth_token`'s own cache turned off."""
    await service.register("glance", service_types=["image"])
    dev = service.directory / "dev"
    tls = {"cafile": f"{dev}/ca.pem", "certfile": f"{dev}/glance.pem", "keyfile": f"{dev}/glance.key"}
    account = {"auth_type": "password", "user_id": cloud.account.id, "password": PASSWORD}
    account |= {"project_id": cloud.account.project_id, "www_authenticate_uri": cloud.url}
    own = {"public_endpoint": service.public, "endpoint": service.internal, **tls}
    filtered = account | {"auth_url": cloud.url, "interface": "public", "service_type": "image"}
    filtered |= {f"delegation_{name}": value for name, value in own.items()}
    introspection = documented_introspection_options() | tls | {"client_id": service.client_ids["glance"]}
    introspection |= {"introspect_endpoint": f"{service.internal}/v4/oauth2/default/introspect", "token_cache_time": -1}
    return {
        "filter": protect(middleware.filter_factory, **filtered),
        "facade": protect(auth_token.filter_factory, **account, auth_url=f"{service.public}/services/image/v3"),
        "introspection": protect(external_oauth2_token.filter_factory, **introspection),
    }


def connect(service, plugin, domain_id="default", **options):
    dev = service.directory / "dev"
    svid = {"svid_cert": f"{dev}/heat.pem", "svid_key": f"{dev}/heat.key", "bundle": f"{dev}/ca.pem"}
    return Session(plugin(service.internal, domain_id=domain_id, **svid, **options))


async def accepting(routes, token):
    """The headers that the application saw, for each route that accepts the token. The others must return 401."""
    responses = {name: await to_thread(call, token) for name, call in routes.items()}
    assert {name: r.status_code for name, r in responses.items() if r.status_code not in (200, 401)} == {}
    return {name: response.json for name, response in responses.items() if response.status_code == 200}


async def test_a_grant_from_another_domain_works_until_it_is_deleted(service, routes, cloud, filter_clock):
    user = cloud.user("member", "operator", domain_id=cloud.create("domain"))
    grant = await service.grant(user)
    token = await to_thread(connect(service, ServiceGrant, user.domain_id, grant_id=grant["id"]).get_token)
    seen = await accepting(routes, token)
    labels = ",".join(service.labels())
    expected = {"X-User-Id": user.id, "X-User-Name": user.name, "X-User-Domain-Id": user.domain_id}
    expected |= {"X-Project-Id": user.project_id, "X-Roles": f"member,operator,reader,{labels}"}
    for name in ROUTES:
        assert expected.items() <= seen[name].items()
    assert seen["filter"]["X-Actor-Id"] == HEAT
    assert f"{service.public}/v3" in seen["filter"]["X-Service-Catalog"]

    user.unassign("operator")
    filter_clock.advance(60)
    seen = await accepting(routes, token)
    assert {seen[name]["X-Roles"] for name in ROUTES} == {f"member,reader,{labels}"}

    assert (await service.delete(grant, svid=HEAT)).status == 204
    filter_clock.advance(5)
    assert await accepting(routes, token) == {}


@pytest.mark.case("T66")
async def test_every_route_checks_the_audience(service, routes, alice):
    grant = await service.grant(alice)
    for audience, expected in [("image,compute", ROUTES), ("compute", ())]:
        token = await to_thread(connect(service, ServiceGrant, grant_id=grant["id"], audience=audience).get_token)
        assert tuple(await accepting(routes, token)) == expected


async def test_a_renewed_token_works_until_its_root_is_revoked(service, routes, cloud, alice, filter_clock):
    root = alice.login(alice.scope)
    assert set(await accepting(routes, root)) == set(ROUTES) - {"introspection"}
    session = connect(service, OnBehalfOf, token=root)
    first = await to_thread(session.get_token)
    session.invalidate()
    renewed = await to_thread(session.get_token)
    assert renewed != first
    assert tuple(await accepting(routes, renewed)) == ROUTES
    cloud.revoke(root)
    filter_clock.advance(60)
    assert await accepting(routes, renewed) == {}


async def test_every_route_accepts_a_human_grantee(service, routes, cloud, alice):
    grant = await service.grant(alice, grantee_user_id=cloud.bob.id)
    token = (await service.redeem(grant, svid=None, headers={"X-Auth-Token": cloud.bob.token})).token
    assert tuple(await accepting(routes, token)) == ROUTES


async def test_token_is_exchanged_where_allowed_and_otherwise_forwarded(service, routes, cloud, alice):
    forward = Token(cloud.url, "unused")

    async def session_for(token):
        return await to_thread(connect, service, exchange_or_forward, token=token, forward=forward)

    for token in (alice.token, (await service.exchange(alice.token)).token):
        exchanged = (await session_for(token)).get_token()
        assert exchanged != token
        assert (await to_thread(routes["filter"], exchanged)).json["X-Actor-Id"] == HEAT

    from_trust = cloud.bob.login({"OS-TRUST:trust": {"id": alice.trust(cloud.bob)}})
    from_grant = (await service.redeem(await service.grant(alice))).token
    for token in (from_trust, from_grant, None):
        assert (await session_for(token)).auth is forward


async def test_the_plugin_reports_the_operation_ceiling(service, alice, advance):
    await service.set_policy(max_operation_lifetime=900)
    session = connect(service, OnBehalfOf, token=alice.login(alice.scope))
    advance(901)
    with pytest.raises(OperationExpired):
        await to_thread(session.get_token)


async def test_the_plugin_redeems_by_jwt_svid_on_the_public_listener(service, alice, tmp_path):
    await service.register("magnum", jwt=True)
    grant, source = await service.grant(alice, "magnum"), tmp_path / "svid.jwt"
    source.write_text(service.assertion("magnum"))
    plugin = ServiceGrant(service.public, grant_id=grant["id"], domain_id="default", assertion_source=str(source))
    assert await to_thread(Session(plugin).get_user_id) == alice.id


@pytest.mark.parametrize("route", ["filter", "facade"])
async def test_a_service_token_extends_an_expired_token_until_its_grant_ends(service, routes, cloud, advance, route):
    async def status(service_token=None):
        headers = {"X-Service-Token": service_token} if service_token else {}
        return (await to_thread(routes[route], token, headers)).status_code

    user = cloud.user("member")
    token = (await service.redeem(await service.grant(user), audience="image")).token
    advance(901)
    assert [await status(sent) for sent in (cloud.account.token, None, user.token)] == [200, 401, 401]
    user.unassign("member")
    assert await status(cloud.account.token) == 401


async def test_a_keystone_client_works_through_the_facade(service, cloud, alice):
    """As Cinder reads a project: a login with the caller's token, then the identity endpoint of that catalog."""

    def read_project(auth):
        with closing(requests.Session()) as http:
            client = Client(session=Session(auth, session=http), interface="public")
            return client.projects.get(alice.project_id).domain_id

    url = f"{service.public}/services/volumev3/v3"
    assert await to_thread(read_project, Token(url, alice.token, project_id=alice.project_id)) == "default"
    delegated = connect(service, ServiceGrant, grant_id=(await service.grant(alice))["id"]).auth
    assert await to_thread(read_project, delegated) == "default"
    with pytest.raises(Forbidden):
        await to_thread(read_project, Token(url, cloud.bob.token, project_id=cloud.bob.project_id))
    for method, path in (("HEAD", "/projects/missing"), ("GET", "/no-such-resource")):
        async with service.session.request(method, url + path, headers={"X-Auth-Token": cloud.admin_token}) as response:
            assert response.status == 404
