"""The documented HAProxy configuration in front of two nodes, on three etcd members and a real Keystone."""

import asyncio
import re
import shutil
import sys
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path

import pytest
import requests
from tests.delegation.harness import HEAT, configure, running_service
from tests.real.etcd_cluster import etcd_cluster
from tests.real.keystone import PASSWORD
from tests.real.login import password_login
from tests.real.ports import free_port
from tests.real.process import Command, poll, running

from moorage.delegation.audit.checkpoint import ChangeId
from moorage.delegation.audit.rollback import LAST_CHANGE_KEY
from moorage.delegation.clients.models import SERVICE_GRANT
from moorage.delegation.errors import Unavailable
from moorage.delegation.store.base import Transaction
from moorage.delegation.tokens.request import JWT_BEARER

pytestmark = pytest.mark.acceptance
GUIDE = Path(__file__).parents[3] / "docs/delegation/operations.md"
HOSTS = ("127.0.0.11", "127.0.0.12")
QUOTA = 2 << 20


class Pool:
    def __init__(self, folder, cloud, stack):
        self.folder = folder
        self.cloud = cloud
        self.stack = stack
        self.nodes = stack.enter_context(ExitStack())
        self.port = free_port()
        self.metrics_port = free_port()
        self.url = f"http://127.0.0.10:{self.port}"

    def start(self, template, storage):
        for host in HOSTS:
            shutil.copytree(template, self.folder / host, ignore=shutil.ignore_patterns("audit"))
            configure(
                self.folder / host,
                self.cloud.url,
                storage=storage,
                oauth2={"public_endpoint": self.url},
                interface_public={"tcp_address": f"{host}:{self.port}"},
                interface_metrics={"tcp_address": f"{host}:{self.metrics_port}"},
            )
        self.restart_nodes()

        text = re.search(r"```haproxy\n(.*?)```", GUIDE.read_text(), re.S)[1].replace("192.0.2.", "127.0.0.")
        text = text.replace(":8443", f":{self.port}").replace("port 8080", f"port {self.metrics_port}")
        (self.folder / "haproxy.cfg").write_text(text)
        command = Command("haproxy", ["/usr/sbin/haproxy", "-db", "-n", "100", "-f", "haproxy.cfg"], self.folder)
        self.haproxy = self.stack.enter_context(running(command, port=self.port))

    def restart_nodes(self):
        self.nodes.close()
        for host in HOSTS:
            command = Command("serve", [sys.executable, "-m", "moorage.cli", "delegation", "serve"], self.folder / host)
            self.nodes.enter_context(running(command, port=self.metrics_port))

    def probes(self, path):
        return [requests.get(f"http://{host}:{self.metrics_port}{path}") for host in HOSTS]

    def responds(self):
        with suppress(requests.ConnectionError):
            return requests.get(f"{self.url}/healthz").ok
        return False

    def assert_keystone_passes(self):
        login = password_login(f"{self.url}/v3", self.cloud.alice.id, PASSWORD, domain=None)
        assert login.status_code == 201

        headers = {"X-Auth-Token": self.cloud.account.token, "X-Subject-Token": login.headers["X-Subject-Token"]}
        assert requests.get(f"{self.url}/v3/auth/tokens", headers=headers).status_code == 200

    def redeem(self, service, grant):
        url = f"{self.url}/v4/oauth2/default/token"
        form = {"grant_type": SERVICE_GRANT, "grant_id": grant["id"], "client_assertion_type": JWT_BEARER}
        return requests.post(url, data=form | {"client_assertion": service.authority.jwt_svid(HEAT, url)}).status_code

    def assert_survives_outage(self, redeem):
        def no_node_is_ready():
            self.assert_keystone_passes()
            assert redeem() == 503
            return "backend 'ready' has no server available" in self.haproxy.log.read_text()

        poll(no_node_is_ready, what="HAProxy notices the outage", limit=60, interval=0.3)
        self.assert_keystone_passes()

        self.restart_nodes()
        poll(self.responds, what="HAProxy notices the restart")
        self.assert_keystone_passes()
        assert redeem() == 503
        assert [response.status_code for response in self.probes("/readyz")] == [503, 503]
        assert all(response.ok for response in self.probes("/readyz/node"))
        assert all('failures_total{dependency="store"}' in response.text for response in self.probes("/metrics"))


async def lose_quorum(cluster, _store):
    for member in cluster.members[1:]:
        await member.stop()


async def fill(_cluster, store):
    with suppress(Unavailable):
        for _ in range(200):
            await store.commit(Transaction(writes={"filler": bytes(QUOTA // 8)}))


async def roll_back(_cluster, store):
    """Lose the record of the latest change, as an older snapshot does."""
    [last] = await store.get(LAST_CHANGE_KEY)
    await store.commit(Transaction(writes={LAST_CHANGE_KEY: None, ChangeId.parse(last.value.decode()).key: None}))


@pytest.mark.parametrize("fault", [lose_quorum, fill, roll_back])
async def test_keystones_tokens_pass_without_the_store(cloud, alice, tmp_path, fault):
    async with etcd_cluster(tmp_path / "etcd", f"--quota-backend-bytes={QUOTA}") as cluster:
        storage = {"backend": "etcd", "endpoints": ",".join(member.url for member in cluster.members)}
        async with running_service(cloud, tmp_path / "setup", storage=storage) as service:
            await service.register(jwt=True)
            grant = await service.grant(alice)

            with ExitStack() as stack:
                pool = Pool(tmp_path, cloud, stack)
                redeem = partial(pool.redeem, service, grant)
                await asyncio.to_thread(pool.start, service.directory, storage)
                assert await asyncio.to_thread(redeem) == 200

                await fault(cluster, service.ctx.store)
                await asyncio.to_thread(pool.assert_survives_outage, redeem)

                if fault is lose_quorum:
                    cluster.heal()
                    await asyncio.to_thread(poll, lambda: redeem() == 200, what="tokens are issued again", interval=0.3)
