"""The traps of Pocket-ID 3 exist in the fake, so that a controller test that avoids them proves something."""

import json
from urllib.parse import urlencode

import pytest
from tests.fakes.pocketid import LAST_2X, LATEST, Fake
from tests.fakes.pocketid.exchange import Request
from tests.fakes.pocketid.migration import CannotStart
from tests.fakes.pocketid.model import ADMIN_ACCESS, ADMIN_SCOPES, BUILT_IN_API
from tests.fakes.pocketid.server import handle_request

APP = "https://id.example"
CALLBACK = "https://app.example/cb"
SECRET = "a-secret-of-this-test"


def server(version=LATEST):
    return Fake(version, app_url=APP)


async def send(fake, line, body=None, headers=None, query=None):
    """Send `METHOD target` or `METHOD /path`, with the static key unless `headers` are given."""
    method, target = line.split()
    path = target if target.startswith("/") else fake.path(target)
    sent = {"content-type": "application/json", **(headers or {"x-api-key": fake.api_key})}
    content = body if isinstance(body, bytes) else b"" if body is None else json.dumps(body).encode()
    return (await handle_request(fake, Request(method, path, query or {}, sent, content)))[0]


async def create(fake, target, **body):
    response = await send(fake, f"POST {target}", body)
    assert response.status == 201, response.body
    return response.body


async def oauth(fake, endpoint, **form):
    body = urlencode({"client_id": "app", "client_secret": SECRET, **form}).encode()
    return await send(fake, f"POST /api/oidc/{endpoint}", body, {"content-type": "application/x-www-form-urlencoded"})


async def session(fake, user):
    code = await create(fake, f"users/{user['id']}/one-time-access-token", ttl="1m")
    response = await send(fake, "POST /api/one-time-access-token", code)
    return {"cookie": response.headers["Set-Cookie"].partition(";")[0]}


def problem(response):
    return response.status, response.body["code"]


@pytest.mark.parametrize(("version", "path"), [(LAST_2X, "/api/admin/clients"), (LATEST, "/api/oidc/clients")])
async def test_path_of_the_other_version_has_no_route(version, path):
    fake = server(version)
    fake.checks_openapi = False
    response = await send(fake, f"GET {path}")
    assert (response.status, list(response.body)) == (404, ["error"])


async def test_old_member_is_ignored():
    fake = server()
    fake.checks_openapi = False
    assert (await create(fake, "clients", name="app", description="lost"))["notes"] == ""


async def test_patch_keeps_and_put_resets():
    fake = server()
    await create(fake, "clients", id="app", name="app", notes="kept", disabled=True, deviceCodeEnabled=False)

    patched = (await send(fake, "PATCH clients/app", {"name": "new", "notes": None})).body
    assert (patched["name"], patched["notes"], patched["disabled"]) == ("new", "", True)

    replaced = (await send(fake, "PUT clients/app", {"name": "app"})).body
    assert (replaced["disabled"], replaced["deviceCodeEnabled"]) == (False, False)


async def test_patch_is_refused_only_for_its_own_violations():
    fake = server("3.4.0")
    await create(fake, "clients", id="app", name="app", callbackURLs=[CALLBACK] * 2)
    fake.upgrade(LATEST)

    assert (await send(fake, "PATCH clients/app", {"disabled": True})).status == 200
    for line in ("PUT clients/app", "PATCH clients/app"):
        refused = await send(fake, line, {"name": "app", "callbackURLs": [CALLBACK] * 3})
        assert [(error["field"], error["code"]) for error in refused.body["errors"]] == [("callbackURLs", "unique")]


@pytest.mark.parametrize(("version", "length"), [("3.2.0", 4), ("3.3.0", 11)])
async def test_prefix_of_a_generated_secret(version, length):
    secret = (await create(server(version), "clients", name="app"))["createdSecret"]
    assert secret["prefix"] == secret["secret"][:length]


async def test_scim_token_is_kept_unless_the_endpoint_changes():
    fake = server()
    await create(fake, "clients", id="app", name="app")
    provider = await create(fake, "scim/service-provider", clientId="app", endpoint="https://a.example", token="t")
    line = f"PATCH scim/service-provider/{provider['id']}"

    assert (await send(fake, line, {"disabled": True})).body["hasToken"]
    assert (await send(fake, line, {"endpoint": "https://b.example"})).status == 400
    assert not (await send(fake, line, {"token": ""})).body["hasToken"]


async def test_built_in_api_is_listed_and_read_only():
    fake = server()
    assert [(api["id"], api["resource"]) for api in (await send(fake, "GET apis")).body["data"]] == [
        (BUILT_IN_API, f"{APP}/api")
    ]
    assert problem(await send(fake, f"DELETE apis/{BUILT_IN_API}")) == (403, "built_in_api_read_only")


async def test_client_token_has_the_granted_scopes():
    fake = server()
    fake.place_admin_client("app", SECRET, ["clients:read"])
    token = await oauth(fake, "token", grant_type="client_credentials", resource=f"{APP}/api")
    bearer = {"authorization": f"Bearer {token.body['access_token']}"}

    assert (await send(fake, "GET clients", headers=bearer)).status == 200
    assert (await send(fake, "GET users", headers=bearer)).body["details"] == {"required_scope": "users:read"}
    assert problem(await send(fake, "GET /api/api-keys", headers=bearer)) == (403, "client_token_auth_not_allowed")


@pytest.mark.parametrize(
    ("line", "body"),
    [
        ("POST users", {"username": "root", "email": "root@example.org", "isAdmin": True}),
        ("POST clients/app/secrets", {}),
        ("DELETE clients/app", None),
        (f"DELETE apis/{BUILT_IN_API}/clients/app", None),
    ],
)
async def test_administrative_access_needs_its_scope(line, body):
    fake = server()
    fake.place_admin_client("app", SECRET)
    key = {"x-api-key": fake.scoped_key(ADMIN_SCOPES - {ADMIN_ACCESS})}

    assert (await send(fake, line, body, key)).body["details"] == {"required_scope": ADMIN_ACCESS}
    assert (await send(fake, line, body)).status < 300


async def test_session_is_a_cookie_that_cannot_grant_administrative_access():
    fake = server()
    cookie = await session(fake, await create(fake, "users", username="ann", email="ann@example.org", isAdmin=True))
    name, _, token = cookie["cookie"].partition("=")
    key = {"name": "key", "expiresAt": "2099-01-01T00:00:00Z"}

    assert name == "__Host-session_token"
    assert (await send(fake, "GET /api/api-keys", headers={"authorization": f"Bearer {token}"})).status == 401
    assert (await send(fake, "POST /api/api-keys", key | {"scopes": ["users:read"]}, cookie)).status == 201
    assert problem(await send(fake, "POST /api/api-keys", key | {"scopes": [ADMIN_ACCESS]}, cookie)) == (
        403,
        "sudo_required",
    )

    await send(fake, "POST /api/webauthn/logout", headers=cookie)
    assert (await send(fake, "GET /api/api-keys", headers=cookie)).status == 401


@pytest.mark.parametrize(
    ("callback", "disabled", "admitted"),
    [(CALLBACK, False, True), (CALLBACK, True, False), ("http://app.example/cb", False, False)],
)
async def test_login_needs_an_enabled_client_and_tls(callback, disabled, admitted):
    fake = server()
    await create(fake, "clients", id="app", name="app", callbackURLs=[callback], disabled=disabled, skipConsent=True)
    cookie = await session(fake, await create(fake, "users", username="ann", email="ann@example.org"))

    query = {"client_id": "app", "redirect_uri": callback, "state": "12345678"}
    response = await send(fake, "GET /authorize", headers=cookie, query=query)
    assert ("?code=" in response.headers["Location"]) is admitted


@pytest.mark.parametrize(("enabled", "status"), [(True, 200), (False, 400)])
async def test_device_flow_can_be_turned_off(enabled, status):
    fake = server()
    await create(fake, "clients", id="app", name="app", isPublic=True, deviceCodeEnabled=enabled)
    assert (await oauth(fake, "device/authorize")).status == status


async def test_upgrade_migrates_the_data():
    fake = server(LAST_2X)
    await create(fake, "clients", id="app", name="app", description="kept")
    older = await create(fake, "users", username="older", email="ann@example.org", locale="no")
    await create(fake, "users", username="verified", email="Ann@example.org", emailVerified=True)
    await send(fake, f"PUT custom-claims/user/{older['id']}", [{"key": key, "value": "x"} for key in ("sid", "team")])

    fake.upgrade(LATEST)

    users = (await send(fake, "GET users")).body["data"]
    assert [(user["username"], user["email"]) for user in users] == [("older", None), ("verified", "Ann@example.org")]
    assert (users[0]["locale"], users[0]["customClaims"]) == ("nb", [{"key": "team", "value": "x"}])
    assert (await send(fake, "GET clients/app")).body["notes"] == "kept"


async def test_api_with_the_reserved_resource_stops_the_upgraded_server():
    fake = server(LAST_2X)
    await create(fake, "apis", name="mine", resource=f"{APP}/api")
    with pytest.raises(CannotStart):
        fake.upgrade(LATEST)
