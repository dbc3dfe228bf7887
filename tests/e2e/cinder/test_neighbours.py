"""Real Cinder calls stand-ins for Nova, Glance and Barbican, and changes its queues on the example's broker."""

import asyncio
import uuid
from urllib.parse import quote

import pytest
from tests.e2e.cinder.deployment import CINDER, deployed, session
from tests.e2e.cinder.facade import add_user
from tests.e2e.cinder.stand_ins import stand_ins
from tests.e2e.cinder.volume_api import eventually, reaches, volume_api
from tests.e2e.cloud import condition, holds
from tests.real.keystone import PASSWORD

from moorage.cinder.workload.baseline import baseline_of
from moorage.core.secret_data import secret_data
from moorage.demo.openstack import log_in, log_in_as_admin
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]


@pytest.fixture(scope="module")
def deployment(tmp_path_factory):
    with deployed(tmp_path_factory.mktemp("cinder")) as running:
        yield running


@pytest.fixture
async def api(deployment):
    async with session(deployment) as opened:
        yield opened


async def test_cinder_calls_its_neighbours(deployment, api):
    url = await api.url()
    admin = await log_in_as_admin(url, {"system": {"all": True}})
    project = await admin.create("project", name="tenant", domain_id="default")
    await add_user(admin, "alice", (f"projects/{project}", "member"))
    async with stand_ins(url, admin.token) as others:
        nova = await admin.create("service", type="compute", name="nova")
        endpoint = {"interface": "internal", "region_id": "RegionOne", "url": f"{others.url}/nova/v2.1"}
        await admin.create("endpoint", service_id=nova, **endpoint)
        secret = secret_data(await api.client.get(resources.SECRETS, api.key("cinder-broker")))
        login = ":".join(quote(secret[key], safe="") for key in ("username", "password"))
        data = {"transport_url": f"rabbit://{login}@rabbitmq.openstack.svc.cluster.local/"}
        await api.client.create(resources.SECRETS, {"metadata": api.key("broker-url")._asdict(), "stringData": data})
        spec = {
            "glanceEndpoint": f"{others.url}/glance",
            "keyManager": {"barbican": {"endpoint": f"{others.url}/barbican"}},
            "messaging": {"hosts": None, "secretRef": {"name": "broker-url"}},
        }
        await api.client.patch(CINDER, api.key("cinder"), {"spec": spec})
        await api.until(CINDER, "cinder", holds("Ready"))
        deployment.ceph.create_pool("volumes")
        await api.store_key("cinder", deployment.ceph.create_user("cinder", "volumes"))
        await api.attach("rbd-a", "rbd", deployment.pool("volumes", "cinder"))
        await api.up("rbd-a")
        alice = await log_in(url, "alice", PASSWORD, "Default", {"project": {"id": project}})
        call, as_admin = await volume_api(api, alice.token), await volume_api(api, (await log_in_as_admin(url)).token)

        volume, server = (await call("POST", "/volumes", {"volume": {"size": 1}}))["volume"]["id"], str(uuid.uuid4())
        await reaches(call, volume, status="available")
        attach = {"os-attach": {"instance_uuid": server, "mountpoint": "/dev/vdb"}}
        await call("POST", f"/volumes/{volume}/action", attach)
        await call("POST", f"/volumes/{volume}/action", {"os-extend": {"new_size": 2}})
        await reaches(call, volume, status="in-use", size=2)
        await eventually(lambda: asyncio.sleep(0, others.to("/nova")))
        event = {"name": "volume-extended", "server_uuid": server, "tag": volume}
        assert others.to("/nova") == [("cinder", 200, {"events": [event]})]
        assert (await call("GET", "/messages"))["messages"] == []

        image = str(uuid.uuid4())
        await call("POST", "/volumes", {"volume": {"size": 1, "imageRef": image}}, status=(400,))
        assert others.to(f"/glance/v2/images/{image}")[0] == ("alice", 404, None)

        encrypted = (await as_admin("POST", "/types", {"volume_type": {"name": "luks"}}))["volume_type"]["id"]
        luks = {"provider": "luks", "cipher": "aes-xts-plain64", "key_size": 256, "control_location": "front-end"}
        await as_admin("POST", f"/types/{encrypted}/encryption", {"encryption": luks})
        await call("POST", "/volumes", {"volume": {"size": 1, "volume_type": "luks"}})
        assert others.to("/barbican/v1/orders")[0][:2] == ("alice", 202)


async def test_another_queue_type_is_held_back_and_names_the_cause(api):
    await api.client.patch(CINDER, api.key("cinder"), {"spec": {"messaging": {"queueType": "Classic"}}})
    await api.until(CINDER, "cinder", lambda obj: "queueType to Quorum" in condition(obj, "SecretsReady")[2], 180)
    assert baseline_of(await api.client.get(resources.DEPLOYMENTS, api.key("cinder"))).queue_type == "Quorum"
    await api.client.patch(CINDER, api.key("cinder"), {"spec": {"messaging": {"queueType": None}}})
    await api.until(CINDER, "cinder", holds("Ready"))
