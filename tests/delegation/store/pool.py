"""Two nodes as processes, behind the documented HAProxy configuration."""

import re
import shutil
import sys
from contextlib import ExitStack, suppress
from pathlib import Path

import requests
from tests.delegation.harness import HEAT, configure
from tests.real.keystone import PASSWORD
from tests.real.login import password_login
from tests.real.ports import free_port
from tests.real.process import Command, poll, running

from moorage.delegation.clients.models import SERVICE_GRANT
from moorage.delegation.tokens.request import JWT_BEARER

GUIDE = Path(__file__).parents[3] / "docs/delegation/operations.md"
HOSTS = ("127.0.0.11", "127.0.0.12")


class Pool:
    """`wrappers` maps a host to the words that come before its commands."""

    def __init__(self, folder, cloud, stack, wrappers=None):
        self.wrappers = wrappers or {}
        self.folder = folder
        self.cloud = cloud
        self.stack = stack
        self.nodes = stack.enter_context(ExitStack())
        self.port = free_port()
        self.metrics_port = free_port()
        self.url = f"http://127.0.0.10:{self.port}"

    def start(self, template, storage, **sections):
        peers = ",".join(f"{host}:{self.metrics_port}" for host in HOSTS)
        for host in HOSTS:
            shutil.copytree(template, self.folder / host, ignore=shutil.ignore_patterns("audit"))
            configure(
                self.folder / host,
                self.cloud.url,
                storage=storage,
                oauth2={"public_endpoint": self.url},
                interface_public={"tcp_address": f"{host}:{self.port}"},
                interface_metrics={"tcp_address": f"{host}:{self.metrics_port}", "peers": peers},
                **sections,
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
            command = Command("serve", self.argv(host, "serve"), self.folder / host)
            self.nodes.enter_context(running(command, port=self.metrics_port))

    def argv(self, host, command):
        return [*self.wrappers.get(host, ()), sys.executable, "-m", "moorage.cli", "delegation", command]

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
