"""The Identity client against the stub: shared logins, typed errors and redacted messages."""

import asyncio
from collections.abc import AsyncIterator, Callable
from datetime import UTC, datetime, timedelta

import pytest
from tests.fakes.keystone.strict import ADMIN_PROJECT, StubKeystone

from moorage.core.remote_errors import redact
from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.keystone.addresses import internal_endpoint
from moorage.openstack.identity.client import Identity, Login, Tokens
from moorage.openstack.identity.errors import (
    Conflict,
    Forbidden,
    IdentityError,
    InvalidResponse,
    NotFound,
    ProxyError,
    Refused,
    ServerFailed,
    Unauthorized,
    Unreachable,
)

ID = "6b1f0f5c3f0a4a559d0e2f9c1f6f7a11"


class Clock:
    """A clock that tests advance."""

    def __init__(self) -> None:
        self.moved = timedelta()

    def __call__(self) -> datetime:
        return datetime.now(UTC) + self.moved


@pytest.fixture
async def stub() -> AsyncIterator[StubKeystone]:
    async with StubKeystone() as keystone:
        yield keystone


@pytest.fixture
async def http() -> AsyncIterator[Calls]:
    async with Calls() as found:
        yield found


@pytest.fixture
def clock() -> Clock:
    return Clock()


ClientFactory = Callable[..., Identity]


@pytest.fixture
def identity(stub: StubKeystone, http: Calls, clock: Clock) -> ClientFactory:
    """Clients that share tokens, as the reconciles of one process do."""
    tokens = Tokens(clock)

    def create(password: str = "admin-password", url: str = "") -> Identity:
        return Identity(http, Login(url or stub.url, "admin", SecretText(password)), tokens)

    return create


async def test_concurrent_clients_share_one_login(stub: StubKeystone, identity: ClientFactory) -> None:
    await asyncio.gather(*(identity().domain("default") for _ in range(50)))
    assert stub.count() == {"login": 1, "GET": 50}


async def test_login_is_scoped_to_the_admin_project(stub: StubKeystone, identity: ClientFactory) -> None:
    await identity().domain("default")
    auth = stub.requests[0][2]["auth"]
    assert auth["scope"] == {"project": {"name": "admin", "domain": {"name": "Default"}}}
    user = {"name": "admin", "domain": {"name": "Default"}, "password": "admin-password"}
    assert auth["identity"] == {"methods": ["password"], "password": {"user": user}}


async def test_token_is_renewed_shortly_before_expiry(
    stub: StubKeystone, identity: ClientFactory, clock: Clock
) -> None:
    await identity().domain("default")
    clock.moved = timedelta(minutes=58)
    await identity().domain("default")
    assert stub.count()["login"] == 1
    clock.moved = timedelta(minutes=59, seconds=30)
    await identity().domain("default")
    assert stub.count()["login"] == 2


async def test_rejected_token_is_replaced_once(stub: StubKeystone, identity: ClientFactory) -> None:
    await identity().domain("default")
    stub.tokens.clear()
    assert await identity().domain("default") is not None
    assert stub.count() == {"login": 2, "GET": 3}


async def test_404_for_the_token_is_not_a_missing_domain(stub: StubKeystone, identity: ClientFactory) -> None:
    """Recreating the admin project replaces the token once. Only a request for the old project gets NotFound."""
    stub.fail("POST /v3/auth", 404)
    with pytest.raises(InvalidResponse):
        await identity().domain("default")
    stub.fail("GET", 404, f"Could not find project: {ADMIN_PROJECT}.", times=4)
    with pytest.raises(NotFound):
        await identity().call("GET", f"/projects/{ADMIN_PROJECT}")
    with pytest.raises(Unauthorized):
        await identity().domain("default")
    assert await identity().domain("default") is not None
    assert stub.count() == {"login": 4, "GET": 5}


async def test_second_rejection_is_an_error(stub: StubKeystone, identity: ClientFactory) -> None:
    stub.fail("GET /v3/domains", 401, times=9)
    with pytest.raises(Unauthorized):
        await identity().domain("default")
    assert stub.count() == {"login": 2, "GET": 2}


async def test_rejected_password_is_retried_only_after_a_delay(
    stub: StubKeystone, identity: ClientFactory, clock: Clock
) -> None:
    """Two thousand backends must not lock the administrator's account."""
    for _ in range(5):
        with pytest.raises(Unauthorized):
            await identity("wrong").domain("default")
    assert stub.count() == {"login": 1}
    clock.moved = timedelta(seconds=31)
    with pytest.raises(Unauthorized):
        await identity("wrong").domain("default")
    assert stub.count() == {"login": 2}


async def test_changed_password_causes_a_new_login(stub: StubKeystone, identity: ClientFactory) -> None:
    await identity().domain("default")
    stub.password = "rotated"
    await identity("rotated").domain("default")
    assert stub.count()["login"] == 2


async def test_domain_is_created_updated_and_deleted(stub: StubKeystone, identity: ClientFactory) -> None:
    client = identity()
    created = await client.create_domain("corp", id=ID, description="ours")
    assert (created.id, created.enabled, created.description) == (ID, True, "ours")
    assert await client.domain_named("corp") == await client.domain(ID) == created
    with pytest.raises(Forbidden):
        await client.delete_domain(ID)
    assert not (await client.update_domain(ID, {"enabled": False})).enabled
    await client.delete_domain(ID)
    assert await client.domain(ID) is None
    assert client.calls == {"login": 1, "POST": 1, "GET": 3, "PATCH": 1, "DELETE": 2}


async def test_conflict_and_not_found_are_typed(stub: StubKeystone, identity: ClientFactory) -> None:
    stub.add("corp")
    with pytest.raises(Conflict):
        await identity().create_domain("corp", id=ID, description=None)
    with pytest.raises(NotFound):
        await identity().update_domain(ID, {"enabled": False})
    assert "description" not in stub.writes()[0][2]["domain"]


async def test_exact_name_wins_across_pages(stub: StubKeystone, identity: ClientFactory) -> None:
    stub.page = 1
    for name in ("CORP", "Corp", "corp"):
        stub.add(name)
    found = await identity().domain_named("corp")
    assert found is not None
    assert found.name == "corp"
    assert stub.count()["GET"] == 3


async def test_name_in_another_case_is_a_fallback(stub: StubKeystone, identity: ClientFactory) -> None:
    """MySQL ignores letter case, so such a domain conflicts too."""
    stub.add("CORP")
    found = await identity().domain_named("corp")
    assert found is not None
    assert found.name == "CORP"


async def test_ids_are_quoted(stub: StubKeystone, identity: ClientFactory) -> None:
    """An id from a status cannot reach another path."""
    assert await identity().domain("../users") is None
    assert stub.requests[-1][1] == "/v3/domains/..%2Fusers"


@pytest.mark.parametrize(
    ("status", "kind"), [(400, Refused), (429, ProxyError), (500, ServerFailed), (503, ProxyError)]
)
async def test_other_errors_are_typed(
    stub: StubKeystone, identity: ClientFactory, status: int, kind: type[IdentityError]
) -> None:
    stub.fail("GET /v3/domains", status)
    with pytest.raises(kind) as found:
        await identity().domain("x")
    assert found.value.status == status


@pytest.mark.parametrize(
    ("status", "body"), [(200, "<html>"), (200, "[1]"), (200, '{"domain": 3}'), (302, ""), (300, '{"versions": {}}')]
)
async def test_non_identity_response_is_invalid(
    stub: StubKeystone, identity: ClientFactory, status: int, body: str
) -> None:
    stub.fail("GET /v3/domains", status, body=body or "x")
    with pytest.raises(InvalidResponse):
        await identity().domain("x")
    assert stub.count()["GET"] == 1


async def test_login_without_token_or_expiry_is_invalid(stub: StubKeystone, identity: ClientFactory) -> None:
    stub.fail("POST /v3/auth", 200, body="{}")
    stub.fail("POST /v3/auth", 201, body="{}")
    for _ in range(2):
        with pytest.raises(InvalidResponse):
            await identity().domain("x")


async def test_connection_failure_names_the_address(identity: ClientFactory) -> None:
    with pytest.raises(Unreachable, match=r"cannot connect to 127\.0\.0\.1:1"):
        await identity(url="http://127.0.0.1:1/v3").domain("x")
    with pytest.raises(Unreachable, match=r"cannot connect to keystone\.invalid:5000"):
        await identity(url="http://keystone.invalid:5000/v3").domain("x")


async def test_broken_connection_is_unreachable(identity: ClientFactory) -> None:

    async def hang_up(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(100)
        writer.write(b"HTTP/1.1 201 Created\r\nContent-Length: 999\r\n\r\n{")
        await writer.drain()
        writer.close()

    server = await asyncio.start_server(hang_up, "127.0.0.1", 0)
    async with server:
        port = server.sockets[0].getsockname()[1]
        with pytest.raises(Unreachable, match="the connection broke"):
            await identity(url=f"http://127.0.0.1:{port}/v3").domain("x")


@pytest.mark.case("P2")
async def test_echoed_secrets_are_redacted(stub: StubKeystone, identity: ClientFactory) -> None:
    client = identity()
    await client.domain("default")
    token = next(iter(stub.tokens))
    stub.fail("GET /v3/domains", 400, f"token {token}\npassword admin-password {'x' * 999}", times=2)
    with pytest.raises(Refused) as found:
        await client.domain("y")
    text = str(found.value)
    assert token not in text
    assert "admin-password" not in text
    assert "\n" not in text
    assert len(text) < 400
    assert "admin-password" not in repr(client._login)


def test_redacted_text_is_one_bounded_line() -> None:
    assert redact("a\x00b\r\n\tc\u2028d.") == "a b c d"
    assert len(redact("x" * 1000)) == 256
    assert redact("the s3cret is out", ("s3cret", "")) == "the *** is out"


def test_internal_endpoint_is_the_service_address() -> None:
    assert internal_endpoint("ks", "openstack") == "http://ks.openstack.svc.cluster.local:5000/v3"
