"""A proxy's own error never passes for a missing object, in the commands and in the service's own clients."""

from asyncio import to_thread
from functools import partial
from types import SimpleNamespace

import aiohttp
import pytest
from aiohttp.test_utils import RawTestServer
from keystoneauth1.exceptions import ClientException, HttpError
from keystoneauth1.identity.v3 import Token
from keystoneauth1.session import Session
from tests.delegation.commands import login_of, run
from tests.delegation.proxy_responses import each_proxy_response, web_response
from tests.delegation.static_keystone import static_user

from moorage.cli.delegation.grants import _delete_listed
from moorage.console.batch import Batch
from moorage.core.errors import MoorageError
from moorage.delegation.admin import trusts
from moorage.delegation.admin.cloud import Cloud
from moorage.delegation.config import StorageOptions
from moorage.delegation.errors import Unavailable
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.policy.engines import OpaPolicy
from moorage.delegation.store.base import Transaction, closing_store
from moorage.delegation.store.etcd import EtcdStore
from moorage.openstack.clouds.responses import Absent

ALICE = static_user("alice")
KEYSTONES_404 = 404, {"error": {"code": 404, "title": "Not Found", "message": "Could not find trust: t."}}
HEATS_404 = 404, {"code": 404, "title": "Not Found", "error": {"type": "EntityNotFound", "message": "No such stack"}}


@pytest.fixture
async def server():
    """Responds with the entry of `routes` for a path, or else with `default`."""
    stub = SimpleNamespace(routes={}, default=None)

    async def handle(request):
        return web_response(*stub.routes.get(request.path, stub.default))

    async with RawTestServer(handle) as running:
        stub.public = str(running.make_url(""))
        yield stub


@pytest.fixture
def session(server):
    session = Session(login_of(ALICE))
    session.auth.auth_url = server.public
    with session.session:
        yield session


@pytest.fixture
def cloud(server, session):
    return Cloud(SimpleNamespace(get_session=lambda: session, get_endpoint=lambda _: server.public), None)


async def unread_trusts(server, cloud):
    server.routes["/v3/OS-TRUST/trusts"] = 200, {"trusts": [{"id": "t"}]}
    batch = Batch((ClientException,))

    assert await to_thread(trusts.read_trusts, cloud, batch) == []
    return list(batch.remaining)


@each_proxy_response
async def test_unread_trust_is_reported(server, cloud, from_proxy):
    server.default = from_proxy

    assert await unread_trusts(server, cloud) == ["trust t"]


async def test_deleted_trust_is_left_out(server, cloud):
    server.default = KEYSTONES_404

    assert await unread_trusts(server, cloud) == []


@each_proxy_response
async def test_only_heat_says_that_a_stack_is_gone(server, cloud, from_proxy):
    server.routes["/stacks/deleted"], server.default = HEATS_404, from_proxy

    for name, is_absent in (("deleted", True), ("existing", False)):
        with pytest.raises(HttpError) as raised:
            await to_thread(cloud.read_heat, "stacks", name)
        assert isinstance(raised.value, Absent) == is_absent


@each_proxy_response
async def test_unread_id_is_not_called_unknown(server, cloud, from_proxy):
    server.default = from_proxy
    server.routes = {"/v3/projects": (200, {"projects": []}), "/v3/auth/projects": (200, {"projects": []})}
    server.routes["/v3/domains"] = 200, {"domains": []}

    with pytest.raises(HttpError):
        await to_thread(cloud.lookup().project, "--project", "a" * 32)


@each_proxy_response
async def test_workload_is_not_called_missing(server, from_proxy):
    server.default = from_proxy

    with pytest.raises(HttpError):
        await run(server, ALICE, "delete --workload csi", auth=login_of(ALICE))


async def test_404_for_a_new_login_is_no_revocation(server, session, cloud):
    server.default = KEYSTONES_404
    session.auth = Token(f"{server.public}/v3", ALICE.token)

    with pytest.raises(MoorageError, match="not revoked"):
        await to_thread(_delete_listed, cloud, [{"id": "g", "grantee": {"type": "client"}}])


@each_proxy_response
async def test_opa_has_made_no_decision(server, from_proxy):
    server.default = from_proxy

    async with aiohttp.ClientSession() as http:
        with pytest.raises(Unavailable):
            await OpaPolicy(server.public, http).allows("service_grant:show", Caller(AuthType.PLAIN), {})


@each_proxy_response
async def test_etcd_has_neither_read_nor_written(server, from_proxy):
    server.default = from_proxy

    options = StorageOptions(backend="etcd", endpoints=server.public, master_key_file=__file__)

    async with closing_store(EtcdStore(options)) as store:
        deletion = partial(store.commit, Transaction(writes={"k": None}))
        for request in (partial(store.get, "k"), partial(store.scan, "k", limit=1), deletion):
            with pytest.raises(Unavailable):
                await request()
