"""What the facade sends to Keystone, checked at a recording server. test_facade.py uses a real Keystone."""

import random
from functools import partial
from types import SimpleNamespace
from urllib.parse import unquote

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from tests.delegation.harness import running_service
from tests.delegation.proxy_responses import PROXY_RESPONSES, web_response
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user
from yarl import URL

BASE = "/identity/v3"
PREFIXES = ("/v3", "/services/image/v3")


@pytest.fixture
async def keystone():
    recorded = SimpleNamespace(requests=[], respond=lambda: web.json_response({"ok": True}))

    async def handle(request):
        recorded.requests.append((request.method, request.raw_path, request.headers, await request.read()))
        return recorded.respond()

    async with RawTestServer(handle) as server:
        recorded.url = str(server.make_url(BASE))
        yield recorded


@pytest.fixture
async def service(keystone, tmp_path):
    options = {"auth_url": keystone.url}
    async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone(), keystone=options) as running:
        await running.register()
        yield running


async def raw_get(service, path):
    async with service.session.get(URL(service.public + path, encoded=True), allow_redirects=False) as response:
        return response.status


@pytest.mark.parametrize("prefix", PREFIXES)
@pytest.mark.parametrize(
    ("method", "path"),
    [
        ("GET", "/projects?name=a%26b&tags=x&tags=y"),
        ("PATCH", "/regions/Region%20One"),
        ("DELETE", "/auth/tokens"),
        ("POST", "/users/alice/credentials/OS-EC2"),
        ("GET", "/OS-FEDERATION/identity_providers/acme/protocols/openid"),
    ],
)
async def test_request_reaches_keystone_unchanged(service, keystone, prefix, method, path):
    headers = {"Content-Type": "application/json", "X-Auth-Token": "alice"}
    url = URL(service.public + prefix + path, encoded=True)
    async with service.session.request(method, url, data=b'{"a": 1}', headers=headers) as response:
        assert await response.json() == {"ok": True}
    [(sent_method, sent_path, sent_headers, body)] = keystone.requests
    assert (sent_method, sent_path, sent_headers["X-Auth-Token"], body) == (method, BASE + path, "alice", b'{"a": 1}')


async def test_only_listed_headers_and_no_service_account_token_are_sent(service, keystone):
    forged = ("OIDC-iss", "Remote-User", "X-Forwarded-For", "X-Roles", "Cookie", "MELLON_IDP", "SSL_CLIENT_S_DN")
    await service.request(
        "GET", "/v3/users", headers={**dict.fromkeys(forged, "forged"), "Authorization": "Basic eA=="}
    )
    [(_, _, headers, _)] = keystone.requests
    assert set(headers) <= {"Host", "Accept", "Accept-Encoding", "User-Agent", "Content-Type"}


@pytest.mark.parametrize(
    ("path", "status"),
    [
        *(
            (f"/users/{part}/x", 400)
            for part in ("..", ".", "", "%2e%2e", "%252e%252e", "..;", "a%2Fb", "a%5Cb", "%00", "%0d")
        ),
        ("/OS-FEDERATION/identity_providers/acme/protocols/openid/auth", 403),
        ("/OS-FEDERATION/identity_providers/acme/protocols/openid/%61uth/", 403),
        ("/auth/OS-FEDERATION/websso/openid", 403),
        ("/auth/OS-FEDERATION/identity_providers/acme/protocols/saml2/websso", 403),
    ],
)
async def test_unsafe_path_is_not_sent(service, keystone, path, status):
    assert [await raw_get(service, prefix + path) for prefix in PREFIXES] == [status, status]
    assert keystone.requests == []


async def test_no_path_leaves_the_base_url(service, keystone):
    rng = random.Random(0)
    parts = ("/", "/", ".", "..", "%2e", "%2f", "%25", "%3f", "%23", "%ff", ";", "@", ":", "a", "v3", "%00", "%5c")
    for _ in range(400):
        assert (
            await raw_get(service, rng.choice(PREFIXES) + "/" + "".join(rng.choices(parts, k=rng.randint(1, 6)))) < 500
        )
    assert keystone.requests
    for _, path, _, _ in keystone.requests:
        assert path.startswith(BASE + "/")
        assert {"", ".", ".."}.isdisjoint(unquote(path).split("/")[1:])
        assert not set(path) & set("?#\\")


@pytest.mark.parametrize(
    "response",
    [
        *(partial(web_response, *response) for response in PROXY_RESPONSES.values()),
        lambda: web.Response(status=403, text="denied"),
        lambda: web.Response(text="<h1>Maintenance</h1>", content_type="text/html"),
        lambda: web.Response(status=302, headers={"Location": "/login"}),
        lambda: web.Response(status=502),
    ],
)
async def test_a_proxys_response_is_retryable(service, keystone, response):
    keystone.respond = response
    for path in ("/v3/projects/p", "/v3/auth/tokens"):
        refused = await service.request("GET", path, token="service", headers={"X-Subject-Token": "alice"})
        assert refused.error == (503, "temporarily_unavailable")

    assert (await service.request("HEAD", "/v3/projects/p", token="service")).status == 503


async def test_delegated_token_reads_only_itself_and_never_reaches_keystone(service, keystone):
    grant = await service.grant(static_user("alice"))
    token = (await service.redeem(grant, audience="compute")).token

    def call(path, method="GET"):
        return service.request(method, "/services/image/v3" + path, token=token)

    assert (await call("/projects/alice"))["project"]["domain_id"] == "default"
    assert (await call("/users/alice"))["user"]["id"] == "alice"
    assert (await call("/domains/default"))["domain"]["name"] == "Default"
    assert [project["id"] for project in (await call("/auth/projects"))["projects"]] == ["alice"]
    assert "image" in {entry["type"] for entry in (await call("/auth/catalog"))["catalog"]}
    for path, method in (("/projects/bob", "GET"), ("/users", "GET"), ("/projects/alice", "DELETE")):
        assert (await call(path, method)).error == (403, "delegated_chain")
    revocation = await service.request("DELETE", "/v3/auth/tokens", token="alice", headers={"X-Subject-Token": token})
    assert revocation.error == (403, "delegated_chain")
    await service.delete(grant, token="alice")
    assert (await call("/auth/catalog")).status == 401
    assert keystone.requests == []
