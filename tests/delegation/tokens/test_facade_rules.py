"""Who may validate a delegated token at the Identity routes, and for which service."""

import aiohttp
import pytest
import pytest_asyncio
from aiohttp import web
from tests.delegation.tokens.world import access, grant

from moorage.delegation.api import facade
from moorage.delegation.server import serve

pytestmark = pytest.mark.asyncio(loop_scope="module")

IMAGE, COMPUTE, ANY_SERVICE = "/services/image", "/services/compute", ""
HOLDER = "the token itself"


@pytest_asyncio.fixture(loop_scope="module")
async def validate(world):
    """Callers are Keystone tokens: `system` is an administrator's, and any other is that user's."""
    address = f"http://127.0.0.1:{world.ctx.config.interface_public.tcp_address.port}"

    async with serve(world.ctx), aiohttp.ClientSession(address) as session:

        async def validate(token, caller="system", prefix=IMAGE, query=""):
            headers = {"X-Auth-Token": token if caller is HOLDER else caller, "X-Subject-Token": token}
            async with session.get(f"{prefix}/v3/auth/tokens?nocatalog&{query}", headers=headers) as response:
                assert response.headers.get("X-Subject-Token") == (token if response.ok else None)
                return response.status

        yield validate


async def test_token_is_shown_to_services_and_to_its_user(world, validate):
    token = (await world.redeem()).text

    found = {caller: await validate(token, caller) for caller in ("system", "alice", HOLDER, "mallory")}

    assert found == {"system": 200, "alice": 200, HOLDER: 200, "mallory": 403}


@pytest.mark.parametrize("caller", ["system", "alice", HOLDER])
async def test_limited_token_is_valid_only_at_its_services_whoever_asks(world, validate, caller):
    """Ceph's object gateway validates a token with the token itself."""
    await world.save(grant(services=("image",)))
    token = (await world.redeem()).text

    assert [await validate(token, caller, prefix) for prefix in (IMAGE, COMPUTE)] == [200, 404]


async def test_limited_token_is_shown_only_to_its_holder_where_no_service_is_named(world, validate):
    await world.save(grant(services=("image",)))
    token = (await world.redeem()).text

    assert [await validate(token, caller, ANY_SERVICE) for caller in ("system", HOLDER)] == [404, 200]


async def test_keystone_decides_about_its_own_tokens(validate, monkeypatch):
    async def keystone(_ctx, _request, _path):
        return web.Response(status=418)

    monkeypatch.setattr(facade, "forward", keystone)

    assert [await validate(subject) for subject in ("fernet", "not a token")] == [418, 404]


async def test_invalid_token_is_not_found(world, validate):
    token = (await world.redeem()).text
    await world.delete_grant()

    assert [await validate(subject) for subject in (token, "", "not a token")] == [404, 404, 404]


async def test_only_a_services_own_login_may_ask_for_an_expired_token(world, validate, advance):
    token = (await world.redeem()).text
    advance(world.ctx.config.delegation.service_token_lifetime)
    await world.change(access("admin", "member"), grant(roles=["admin"]))
    delegated_administrator = (await world.redeem()).text

    values = ("1", "True", "0", "")
    assert [await validate(token, query=f"allow_expired={value}") for value in values] == [200, 200, 404, 404]

    callers = ("alice", HOLDER, delegated_administrator)
    assert [await validate(token, caller, query="allow_expired=1") for caller in callers] == [404, 404, 404]
