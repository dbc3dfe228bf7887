"""A real Keystone whose memcached servers are lost, full or slow, or are removed and restored."""

import os
import signal
import socket
import statistics
import time
from contextlib import ExitStack, asynccontextmanager, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest
import requests
from pymemcache import Client
from tests.e2e import example
from tests.e2e.cloud import KEYSTONE, Cloud, cloud, holds
from tests.e2e.databases.support import on_server
from tests.e2e.one_machine.machine import machine
from tests.real.login import DEFAULT_DOMAIN, password_login
from tests.real.mariadb import mariadb
from tests.real.ports import free_port
from tests.real.process import Command, poll, running
from tests.real.relay import Relay
from tests.real.unprivileged import program

from moorage.kube import resources
from moorage.runtime.projection import rolled_out

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ENDED = (404, 401)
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


def assert_logins_survive(server, pods):
    with server.killed():
        assert {pod.login("admin").status_code for pod in pods * 3} == {201}
    assert {pod.login("admin").status_code for pod in pods} == {201}


class Access:
    """A token, and a role on a project of its own."""

    def __init__(self, pod, name):
        self.name = name
        project = pod.call("POST", "/projects", project={"name": name}).json()["project"]
        login = pod.login("admin")
        self.token, body = login.headers["X-Subject-Token"], login.json()["token"]
        self.role = f"/projects/{project['id']}/users/{body['user']['id']}/roles/{body['roles'][0]['id']}"
        assert pod.call("PUT", self.role).ok

    def works(self, pod):
        return pod.call("GET", "/auth/tokens", self.token).status_code, pod.login(self.name).status_code

    def end(self, pod):
        assert pod.call("DELETE", "/auth/tokens", self.token).ok
        assert pod.call("DELETE", self.role).ok


def assert_revocations_survive(server, busy, idle):
    """The idle pod never notices the failure, so it cannot know that the server has missed anything."""
    access = Access(busy, f"project-{server.port}")
    assert access.works(idle) == (200, 201)

    with server.frozen():
        assert busy.login(access.name).ok
        access.end(busy)

    assert access.works(idle) == access.works(busy) == ENDED


def is_caching(pod, servers):
    """A worker that believes its cache stores nothing for a repeated request."""
    pod.call("GET", "/auth/tokens", pod.admin)
    before = [server.writes() for server in servers]
    pod.call("GET", "/auth/tokens", pod.admin)
    return before == [server.writes() for server in servers]


def validation_seconds(pod):
    return statistics.median(pod.call("GET", "/auth/tokens", pod.admin).elapsed.total_seconds() for _ in range(50))


@dataclass
class Deployed:
    api: Cloud
    servers: list[Memcached]

    async def pods(self):
        await self.api.until(KEYSTONE, "keystone", holds("Ready"))
        await self.api.until(resources.DEPLOYMENTS, "keystone", rolled_out)
        await self.api.rolled()
        return [Pod(pod["status"]["podIP"]) for pod in await self.api._pods()]

    async def use(self, servers):
        cache = {"servers": [server.address for server in servers]} if servers else None
        await self.api.client.patch(KEYSTONE, self.api.key("keystone"), {"spec": {"cache": cache}})


@asynccontextmanager
async def deployed(folder, count, replicas=2, drain_seconds=1):
    with ExitStack() as stack:
        servers = [Memcached(folder, stack) for _ in range(count)]
        database = stack.enter_context(mariadb(folder / "mariadb"))
        up = stack.enter_context(machine(folder))

        documents = on_server(database, up.directory, replicas)
        documents.remove(example.of_kind(documents, "KeystoneIdentityBackend"))
        spec = example.of_kind(documents, "Keystone")["spec"]
        spec["cache"] = {"servers": [server.address for server in servers]}
        spec["deployment"]["preStopSleepSeconds"] = drain_seconds

        async with cloud(up.kubeconfig) as api:
            await api.apply(documents)
            yield Deployed(api, servers)


@pytest.mark.acceptance
@pytest.mark.parametrize("count", [2, 3, 5])
async def test_lost_server_fails_no_login_and_revives_no_access(tmp_path, count):
    async with deployed(tmp_path, count) as keystone:
        pods = await keystone.pods()

        for server in keystone.servers:
            assert_revocations_survive(server, *pods)
        for server in keystone.servers:
            assert_logins_survive(server, pods)


async def test_restored_cache_revives_no_access_and_survives_a_lost_server(tmp_path):
    async with deployed(tmp_path, 3, replicas=1) as keystone:
        [pod] = await keystone.pods()
        access = Access(pod, "project")
        assert access.works(pod) == (200, 201)

        await keystone.use([])
        [pod] = await keystone.pods()
        access.end(pod)

        await keystone.use(keystone.servers)
        [pod] = await keystone.pods()
        assert access.works(pod) == ENDED

        poll(lambda: is_caching(pod, keystone.servers), what="the end of the pause")
        assert access.works(pod) == ENDED
        assert_revocations_survive(keystone.servers[0], pod, pod)
        assert_logins_survive(keystone.servers[1], [pod])


@pytest.mark.acceptance
async def test_new_pod_sees_what_an_old_pod_revokes_during_the_rollout(tmp_path):
    async with deployed(tmp_path, 3, replicas=1, drain_seconds=20) as keystone:
        await keystone.pods()
        await keystone.use([])
        [old] = await keystone.pods()
        access = Access(old, "project")

        # The old pod still serves requests while it drains.
        await keystone.use(keystone.servers)
        await keystone.api.until(resources.DEPLOYMENTS, "keystone", lambda obj: "cache-pause" in str(obj["spec"]))
        await keystone.api.until(resources.DEPLOYMENTS, "keystone", rolled_out)
        pods = [Pod(pod["status"]["podIP"]) for pod in await keystone.api._pods()]
        [new] = (pod for pod in pods if pod.url != old.url)

        assert access.works(new) == (200, 201)
        access.end(old)
        assert access.works(new) == ENDED

        await keystone.pods()
        poll(lambda: is_caching(new, keystone.servers), what="the end of the pause")
        assert access.works(new) == ENDED


@pytest.mark.acceptance
async def test_full_slow_or_lost_server_stops_neither_requests_nor_jobs(tmp_path):
    async with deployed(tmp_path, 3, replicas=1) as keystone:
        [pod] = await keystone.pods()
        first, second, third = keystone.servers

        for fault in (first.full, second.delayed):
            healthy = validation_seconds(pod)
            with fault():
                assert {pod.login("admin").status_code for _ in range(100)} == {201}
                assert validation_seconds(pod) <= 2 * healthy

        with third.killed():
            await keystone.api.set_secret("keystone-admin", password="changed-password")
            poll(lambda: pod.login("admin", "changed-password").ok, what="the new password", limit=180)
            assert pod.login("admin").status_code == 401
