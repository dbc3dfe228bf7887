"""A write that ended in a 503 can reach the store later. It must not undo a removal of access in between."""

import pytest
from aiohttp.test_utils import RawTestServer
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user
from tests.delegation.workloads.harness import CEILING, Issuer, create_grant
from tests.fakes.etcd import FakeEtcd

from moorage.delegation.grants.operations import delete_workload
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.workloads.models import WorkloadId

ALICE = static_user("alice")
UPDATED = "oauth2_client.delegation.update"
WORKLOAD = "/v4/workloads/alice/csi"


@pytest.fixture
def etcd():
    return FakeEtcd()


@pytest.fixture
async def node(etcd, tmp_path):
    async with RawTestServer(etcd.handle) as server:
        sections = {"storage": {"backend": "etcd", "endpoints": str(server.make_url(""))}, "workloads": CEILING}
        async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone(), **sections) as service:
            await service.register()
            yield service


async def delay(etcd, request):
    etcd.delays_next_write = True
    assert (await request).status == 503


async def test_a_late_write_takes_effect_if_nothing_came_between(node, etcd):
    await delay(etcd, node.update(enabled=False))

    assert etcd.deliver()


@pytest.mark.parametrize(
    ("narrow", "wide"),
    [
        ({"enabled": False}, {"enabled": True}),
        ({"delegation": {"on_behalf_of": False}}, {"delegation": {"on_behalf_of": True}}),
    ],
)
async def test_repeating_a_restriction_stops_a_late_widening(node, etcd, narrow, wide):
    await node.update(**narrow)
    await delay(etcd, node.update(**wide))
    events = await node.events(UPDATED)

    assert (await node.update(**narrow)).status == 200
    etcd.deliver()

    assert (await node.exchange(ALICE.token)).status in (400, 401)
    assert await node.events(UPDATED) == events


@pytest.mark.parametrize(("method", "body"), [("DELETE", None), ("PUT", {"oauth2_client": {"enabled": False}})])
async def test_removing_a_missing_client_stops_its_late_creation(node, etcd, method, body):
    await delay(etcd, node.register("magnum"))

    assert (await node.admin(method, "clients/magnum", body)).status == 404
    etcd.deliver()

    assert (await node.admin("GET", "clients/magnum")).status == 404


@pytest.mark.parametrize("token", [ALICE.token, "system"])
@pytest.mark.parametrize(("is_repeated", "status"), [(False, 404), (True, 204)])
async def test_deleting_a_workload_stops_its_late_creation(node, etcd, token, is_repeated, status):
    cluster = Issuer()
    await delay(etcd, create_grant(node, ALICE, cluster.grantee()))
    if is_repeated:
        assert (await create_grant(node, ALICE, cluster.grantee())).status == 201

    assert (await node.request("DELETE", WORKLOAD, token=token)).status == status
    etcd.deliver()

    assert await node.ctx.grants.ever_to_workload(WorkloadId("alice", "csi")) == []


async def test_a_grantor_in_another_scope_stops_a_late_creation(node, etcd):
    cluster = Issuer()
    await delay(etcd, create_grant(node, ALICE, cluster.grantee()))
    await create_grant(node, ALICE, cluster.grantee())

    await delete_workload(node.ctx, Caller(AuthType.PLAIN, user_id=ALICE.id), WorkloadId("alice", "csi"))

    assert not etcd.deliver()


async def test_another_projects_user_cannot_disturb_a_creation(node, etcd):
    await delay(etcd, create_grant(node, ALICE, Issuer().grantee()))

    assert (await node.request("DELETE", WORKLOAD, token="mallory")).status == 404

    assert etcd.deliver()
