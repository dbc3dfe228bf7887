"""A real Keystone loses each of its memcached servers in turn."""

import os
import signal
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
import requests
from tests.e2e import example
from tests.e2e.cloud import KEYSTONE, cloud, holds
from tests.e2e.databases.support import on_server
from tests.e2e.one_machine.machine import machine
from tests.real.login import DEFAULT_DOMAIN, password_login
from tests.real.mariadb import mariadb
from tests.real.ports import free_port
from tests.real.process import Command, running
from tests.real.unprivileged import program

from moorage.kube import resources
from moorage.runtime.projection import rolled_out

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600)]


class Memcached:
    def __init__(self, folder, stack):
        self.folder, self.stack, self.port = folder, stack, free_port()
        self.start()

    def start(self):
        argv = [program(Path("/usr/bin/memcached"), "memcached"), "--listen=127.0.0.1", "--user=nobody"]
        command = Command(f"memcached-{self.port}", [*argv, f"--port={self.port}"], self.folder)
        self.process = self.stack.enter_context(running(command, port=self.port))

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

    def login(self, project):
        scope = {"project": {"name": project, "domain": DEFAULT_DOMAIN}}
        return password_login(self.url, "admin", example.ADMIN_PASSWORD, DEFAULT_DOMAIN, scope, timeout=30)

    def call(self, method, path, token=None, **body):
        headers = {"X-Auth-Token": self.admin, "X-Subject-Token": token}
        return requests.request(method, self.url + path, headers=headers, json=body or None, timeout=30)


def assert_logins_survive(server, pods):
    with server.killed():
        assert {pod.login("admin").status_code for pod in pods * 3} == {201}
    assert {pod.login("admin").status_code for pod in pods} == {201}


def assert_revocations_survive(server, busy, idle):
    """The idle pod never notices the failure, so it cannot know that the server has missed anything."""
    name = f"project-{server.port}"
    project = busy.call("POST", "/projects", project={"name": name}).json()["project"]
    login = idle.login("admin")
    token, body = login.headers["X-Subject-Token"], login.json()["token"]
    role = f"/projects/{project['id']}/users/{body['user']['id']}/roles/{body['roles'][0]['id']}"
    assert busy.call("PUT", role).ok
    assert idle.login(name).ok
    assert idle.call("GET", "/auth/tokens", token).ok

    with server.frozen():
        assert busy.login(name).ok
        assert busy.call("DELETE", "/auth/tokens", token).ok
        assert busy.call("DELETE", role).ok

    for pod in (idle, busy):
        assert pod.call("GET", "/auth/tokens", token).status_code == 404
        assert pod.login(name).status_code == 401


@pytest.mark.parametrize("count", [3, *(pytest.param(count, marks=pytest.mark.acceptance) for count in (2, 5))])
async def test_lost_server_fails_no_login_and_revives_no_access(tmp_path, count):
    with ExitStack() as stack:
        servers = [Memcached(tmp_path, stack) for _ in range(count)]
        database = stack.enter_context(mariadb(tmp_path / "mariadb"))
        up = stack.enter_context(machine(tmp_path))

        documents = on_server(database, up.directory, 2)
        documents.remove(example.of_kind(documents, "KeystoneIdentityBackend"))
        addresses = [f"127.0.0.1:{server.port}" for server in servers]
        example.of_kind(documents, "Keystone")["spec"]["cache"] = {"servers": addresses}

        async with cloud(up.kubeconfig) as api:
            await api.apply(documents)
            await api.until(KEYSTONE, "keystone", holds("Ready"))
            await api.until(resources.DEPLOYMENTS, "keystone", rolled_out)
            pods = [Pod(pod["status"]["podIP"]) for pod in await api._pods()]

        for server in servers:
            assert_revocations_survive(server, *pods)
        for server in servers:
            assert_logins_survive(server, pods)
