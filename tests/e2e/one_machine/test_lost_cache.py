"""A real Keystone whose memcached servers are lost, full or slow, or are removed and restored."""

import statistics

import pytest
from tests.e2e.one_machine.cached_keystone import Pod, deployed
from tests.real.process import poll

from moorage.kube import resources
from moorage.runtime.projection import rolled_out

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

ENDED = (404, 401)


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
