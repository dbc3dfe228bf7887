"""Only a server's own response proves anything. tests/guarantees/proxies checks what the controllers make of that."""

from datetime import UTC, datetime

import pytest
from tests.fakes.keystone.strict import StubKeystone

from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.keystone.roles.binds import may_be_failed_bind
from moorage.openstack.identity.client import Identity, Login, Tokens
from moorage.openstack.identity.errors import (
    BadRequest,
    Conflict,
    Forbidden,
    GatewayTimeout,
    InvalidResponse,
    NotFound,
    ProxyError,
    ServerFailed,
    Unauthorized,
)
from moorage.openstack.identity.judging import content_of, error_of

PAGE = "<html><h1>Bad Gateway</h1></html>"


def keystones(status):
    return {"error": {"code": status, "title": "Title", "message": "why"}}


def foreign_bodies(status):
    return [
        None,  # text or HTML, as also from Keystone for an unknown path
        {"message": "no Route matched with those values"},
        {"error": {"code": status, "message": "Method does not exist.", "status": "NOT_FOUND"}},
        {"error": "not found", "code": status},
        {"code": f"{status} Not Found", "title": "Not Found", "message": "The resource could not be found."},
        keystones(200),
    ]


@pytest.mark.parametrize(
    ("status", "name", "kind"),
    [
        (400, "badRequest", BadRequest),
        (403, "forbidden", Forbidden),
        (404, "itemNotFound", NotFound),
        (409, "conflictingRequest", Conflict),
        (500, "computeFault", ServerFailed),
    ],
)
def test_status_counts_only_with_the_servers_own_body(status, name, kind):
    cinders = {name: {"code": status, "message": "why"}}

    for server, own, other in (("Keystone", keystones(status), cinders), ("Cinder", cinders, keystones(status))):
        assert type(error_of("GET /x", status, own, (), server)) is kind
        for body in (other, *foreign_bodies(status)):
            assert type(error_of("GET /x", status, body, (), server)) is ProxyError, body


@pytest.mark.parametrize(
    ("status", "kind"), [(429, ProxyError), (502, ProxyError), (503, ProxyError), (504, GatewayTimeout)]
)
def test_gateway_status_is_never_keystones(status, kind):
    assert type(error_of("GET /x", status, keystones(status), ())) is kind


@pytest.mark.parametrize("status", [400, 403, 404, 429, 500, 502, 503, 504])
def test_proxys_error_is_no_failed_bind(status):
    assert not may_be_failed_bind(error_of("GET /groups", status, None, ()))


def test_any_401_stops_further_logins():
    assert type(error_of("login", 401, None, ())) is Unauthorized


@pytest.mark.parametrize(
    ("method", "path", "status"),
    [("DELETE", "/domains/x", 200), ("POST", "/v3/types/x/action", 200), ("GET", "/users", 204)],
)
def test_success_needs_the_servers_own_status(method, path, status):
    with pytest.raises(InvalidResponse):
        content_of(method, path, status, {"status": "ok"} if status == 200 else None, ())


@pytest.fixture
async def stub():
    async with StubKeystone() as keystone:
        yield keystone


@pytest.fixture
async def identity(stub):
    async with Calls() as http:
        yield Identity(http, Login(stub.url, "admin", SecretText(stub.password)), Tokens(lambda: datetime.now(UTC)))


@pytest.mark.parametrize(
    "read",
    [
        lambda identity: identity.domain_named("corp"),
        lambda identity: identity.access.grants_of("staff"),
        lambda identity: identity.access.directory_groups("corp", "staff"),
        lambda identity: identity.directory.users("corp", "ann"),
        lambda identity: identity.directory.members("staff"),
    ],
)
async def test_json_without_the_list_is_no_empty_list(stub, identity, read):
    stub.fail("GET ", 200, body='{"status": "ok"}')

    with pytest.raises(InvalidResponse):
        await read(identity)


@pytest.mark.parametrize("status", [500, 502])
async def test_request_that_alone_fails_twice_has_crashed_keystone(stub, identity, status):
    stub.fail("GET /v3/users", status, body=PAGE, times=2)

    with pytest.raises(ServerFailed):
        await identity.directory.users("corp", "ann")


@pytest.mark.parametrize("status", [500, 502])
async def test_outage_is_no_crash(stub, identity, status):
    stub.fail("GET ", status, body=PAGE, times=-1)

    with pytest.raises(ProxyError):
        await identity.directory.users("corp", "ann")


async def test_single_bad_gateway_is_no_crash(stub, identity):
    stub.fail("GET /v3/users", 502, body=PAGE)

    assert await identity.directory.users("corp", "ann") == []


@pytest.mark.parametrize(("method", "status", "body"), [("POST", 502, PAGE), ("GET", 500, ""), ("GET", 504, PAGE)])
async def test_creation_refused_bind_and_timeout_are_not_repeated(stub, identity, method, status, body):
    stub.fail(f"{method} /v3/groups", status, body=body, times=-1)

    with pytest.raises((ProxyError, ServerFailed)):
        await identity.call(method, "/groups")
    assert stub.count()[method] == 1
