"""A real Keystone on one machine, with MariaDB and memcached servers that a test can break."""

import os
import signal
import socket
import time
from contextlib import ExitStack, asynccontextmanager, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

import requests
from pymemcache import Client
from tests.e2e import example
from tests.e2e.cloud import KEYSTONE, Cloud, cloud, holds
from tests.e2e.databases.support import on_server
from tests.e2e.one_machine.machine import machine
from tests.real.login import DEFAULT_DOMAIN, password_login
from tests.real.mariadb import mariadb
from tests.real.ports import free_port
from tests.real.process import Command, running
from tests.real.relay import Relay
from tests.real.unprivileged import program

from moorage.kube import resources
from moorage.runtime.projection import rolled_out

CONNECTIONS = 200


class Memcached:
    """A server behind a relay, which can delay its traffic."""

    def __init__(self, folder, stack):
        self.folder, self.stack, self.port = folder, stack, free_port()
        self.delay = 0
        self.start()

        relay = Relay(("127.0.0.1", self.port), new_filter=lambda: self._pass).start()
        stack.callback(relay.stop)
        self.address = relay.address

    def _pass(self, _data):
        time.sleep(self.delay)
        return True

    def start(self):
        argv = [program(Path("/usr/bin/memcached"), "memcached"), "--listen=127.0.0.1", "--user=nobody"]
        command = Command(
            f"memcached-{self.port}", [*argv, f"--port={self.port}", f"--conn-limit={CONNECTIONS}"], self.folder
        )
        self.process = self.stack.enter_context(running(command, port=self.port))

    def writes(self):
        with closing(Client(("127.0.0.1", self.port))) as client:
            return client.stats()[b"cmd_set"]

    @contextmanager
    def delayed(self):
        self.delay = 0.25  # each way
        yield
        self.delay = 0

    @contextmanager
    def full(self):
        """It restarts, and other clients take all its connections."""
        with self.killed():
            pass
        with ExitStack() as others:
            for _ in range(CONNECTIONS):
                last = others.enter_context(socket.create_connection(("127.0.0.1", self.port)))
            assert b"Too many open connections" in last.recv(100)
            yield

    @contextmanager
    def killed(self):
        self.process.child.kill()
        self.process.child.wait()
        yield
        self.start()

    @contextmanager
    def frozen(self):
        """It returns with its entries, as it does after a network partition."""
        os.kill(self.process.pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.process.pid, signal.SIGCONT)


class Pod:
    def __init__(self, address):
        self.url = f"http://{address}:5000/v3"
        self.admin = self.login("admin").headers["X-Subject-Token"]

    def login(self, project, password=example.ADMIN_PASSWORD):
        scope = {"project": {"name": project, "domain": DEFAULT_DOMAIN}}
        return password_login(self.url, "admin", password, DEFAULT_DOMAIN, scope, timeout=30)

    def call(self, method, path, token=None, **body):
        headers = {"X-Auth-Token": self.admin, "X-Subject-Token": token}
        return requests.request(method, self.url + path, headers=headers, json=body or None, timeout=30)


@dataclass
class Deployed:
    api: Cloud
    servers: list[Memcached]

    async def settled(self):
        await self.api.until(KEYSTONE, "keystone", holds("Ready"))
        await self.api.until(resources.DEPLOYMENTS, "keystone", rolled_out)
        await self.api.rolled()

    async def pods(self):
        await self.settled()
        return [Pod(pod["status"]["podIP"]) for pod in await self.api._pods()]

    async def use(self, servers):
        cache = {"servers": [server.address for server in servers]} if servers else None
        await self.api.client.patch(KEYSTONE, self.api.key("keystone"), {"spec": {"cache": cache}})


@asynccontextmanager
async def deployed(folder, count, replicas=2, drain_seconds=1, password=example.ADMIN_PASSWORD, **fields):
    with ExitStack() as stack:
        servers = [Memcached(folder, stack) for _ in range(count)]
        database = stack.enter_context(mariadb(folder / "mariadb"))
        up = stack.enter_context(machine(folder))

        documents = on_server(database, up.directory, replicas)
        documents.remove(example.of_kind(documents, "KeystoneIdentityBackend"))
        spec = example.of_kind(documents, "Keystone")["spec"]
        spec["cache"] = {"servers": [server.address for server in servers]}
        spec |= fields
        [secret] = (item for item in documents if item["metadata"]["name"] == "keystone-admin")
        secret["stringData"]["password"] = password
        spec["deployment"]["preStopSleepSeconds"] = drain_seconds

        async with cloud(up.kubeconfig) as api:
            await api.apply(documents)
            yield Deployed(api, servers)
