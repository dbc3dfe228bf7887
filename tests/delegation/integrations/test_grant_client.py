"""The client with which a service manages its own grants."""

from asyncio import to_thread

import pytest
from keystoneauth1 import exceptions
from tests.delegation.harness import HEAT, running_service
from tests.delegation.proxy_responses import PROXY_RESPONSES
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone

from moorage_auth.exceptions import Unavailable
from moorage_auth.grants import GrantClient
from moorage_auth.plugins.credentials import Credentials
from moorage_auth.transport import Transport

GRANTS = "/v4/service-grants"
CALLS = {
    "create": lambda client: client.create("user-token", "p"),
    "show": lambda client: client.show("g"),
    "delete": lambda client: client.delete("g"),
}


def error(status, code):
    return status, {"error": {"code": status, "error": code, "message": "the reason"}}


@pytest.fixture
def client(peer):
    peer.routes["/v4/self"] = 200, {"client": {"client_id": "c"}}
    return GrantClient(peer.url, Credentials(peer.cert, peer.key, peer.ca))


@pytest.fixture
async def service(tmp_path):
    async with running_service(STATIC_CLOUD, tmp_path / "service", facts=StaticKeystone()) as service:
        yield service


async def test_a_grant_is_created_shown_and_deleted(service):
    await service.register()
    files = (service.directory / "dev" / name for name in ("heat.pem", "heat.key", "ca.pem"))
    client = GrantClient(service.internal, Credentials(*map(str, files)))
    reference = await to_thread(client.create, "alice", "alice", roles=["reader"])
    grant = await to_thread(client.show, reference.grant_id)
    assert (grant["grantee"]["client_id"], grant["role_ids"]) == (service.client_ids["heat"], ["reader"])
    for _ in range(2):
        await to_thread(client.delete, reference.grant_id)
    assert await to_thread(client.show, reference.grant_id) is None


async def test_a_jwt_svid_finds_the_client_id(service, tmp_path):
    await service.register(jwt=True)
    (tmp_path / "svid").write_text(service.authority.jwt_svid(HEAT, f"{service.public}/v4"))
    client = GrantClient(service.public, Credentials(assertion_source=str(tmp_path / "svid")))
    assert await to_thread(client.client_id) == service.client_ids["heat"]


async def test_wrongly_rewritten_path_proves_no_absence(service):
    transport = Transport(f"{service.public}/prefix")

    with pytest.raises(Unavailable):
        await to_thread(transport.request, "DELETE", f"{GRANTS}/g")


def test_create_returns_a_reference(client, peer):
    peer.routes[GRANTS] = 201, {"service_grant": {"id": "g", "domain_id": "d"}}
    assert str(client.create("user-token", "p")) == "sg.g.d"


def test_a_full_quota_is_a_refusal(client, peer):
    peer.routes[GRANTS] = error(429, "quota_exceeded")
    with pytest.raises(exceptions.Forbidden, match="the reason"):
        client.create("user-token", "p")


@pytest.mark.parametrize("response", [(204, {}), error(404, "not_found")])
def test_delete_is_idempotent(client, peer, response):
    peer.routes[f"{GRANTS}/g"] = response
    assert client.delete("g") is None


@pytest.mark.parametrize("call", ["show", "delete"])
def test_an_unregistered_svid_proves_no_absence(client, peer, call):
    peer.routes |= {f"{GRANTS}/g": error(404, "not_found"), "/v4/self": error(401, "invalid_client")}
    with pytest.raises(exceptions.Unauthorized):
        CALLS[call](client)


@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize(
    "response",
    [(200, {}), (201, {}), (401, {"error": {"code": 401}}), error(429, "limited"), *PROXY_RESPONSES.values()],
)
def test_a_wrong_answer_is_retryable(client, peer, call, response):
    peer.routes |= {GRANTS: response, f"{GRANTS}/g": response}
    with pytest.raises(Unavailable):
        CALLS[call](client)
