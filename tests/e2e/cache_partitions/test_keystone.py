"""A real Keystone whose cache servers go silent, or move to new addresses."""

import os
import time
import uuid
from importlib.resources import files

import pytest
import requests
from tests.e2e.cache_partitions.servers import memcached
from tests.e2e.one_machine.cached_keystone import Memcached
from tests.real.firewall import firewall
from tests.real.keystone import PASSWORD, keystone
from tests.real.login import DEFAULT_DOMAIN, password_login
from tests.real.process import poll

from moorage.openstack.scripts.replicated_cache import RETRY_AFTER

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance]

PORT = 11211


def cached_keystone(folder, servers, hosts=None):
    """Serve a Keystone with one worker, which loads the backend as it does in a pod."""
    (folder / "etc/cache-pause").mkdir(parents=True)
    script = files("moorage.openstack.scripts").joinpath("replicated_cache.py")
    (folder / "etc/replicated_cache.py").write_text(script.read_text())

    return keystone(
        folder,
        hosts=hosts,
        UWSGI_IMPORT="/etc/keystone/replicated_cache.py",
        OS_CACHE__BACKEND="dogpile.cache.pymemcache",
        OS_CACHE__MEMCACHE_SERVERS=",".join(servers),
    )


def use(server):
    """Log in, create a project, and revoke the token. This reads and writes several of the cache's regions."""
    scope = {"project": {"name": "admin", "domain": DEFAULT_DOMAIN}}
    login = password_login(server.url, "admin", PASSWORD, DEFAULT_DOMAIN, scope)
    assert login.status_code == 201

    token = login.headers["X-Subject-Token"]
    options = {"headers": {"X-Auth-Token": token, "X-Subject-Token": token}, "timeout": 60}
    project = {"project": {"name": uuid.uuid4().hex}}
    assert requests.get(f"{server.url}/auth/tokens", **options).status_code == 200
    assert requests.post(f"{server.url}/projects", json=project, **options).status_code == 201
    assert requests.delete(f"{server.url}/auth/tokens", **options).status_code == 204
    assert requests.get(f"{server.url}/auth/tokens", **options).status_code == 401


def timeouts(server, cache):
    return server.process.log.read_text().count(f"cache server {cache} failed: TimeoutError")


def test_silent_server_is_tried_only_periodically_while_another_is_slow(tmp_path, stack):
    network = stack.enter_context(firewall([os.getgid()]))
    silent, slow, _ = caches = [Memcached(tmp_path, stack) for _ in range(3)]
    server = stack.enter_context(cached_keystone(tmp_path / "keystone", [cache.address for cache in caches]))
    use(server)

    with slow.delayed():
        use(server)
    assert f"cache server {slow.address} took" in server.process.log.read_text()

    started = time.monotonic()
    network.cut(os.getgid(), [int(silent.address.split(":")[1])])
    for _ in range(3):
        use(server)

    retries = (time.monotonic() - started) // RETRY_AFTER
    assert 1 <= timeouts(server, silent.address) <= 1 + retries


class MovingServers:
    """Three names. Each move starts an empty server at a new address, and silences the old address."""

    def __init__(self, folder, stack):
        self._folder = folder
        self._stack = stack
        self._network = stack.enter_context(firewall([]))
        self._unused_addresses = (f"127.0.7.{number}" for number in range(1, 255))
        self.hosts = folder / "hosts"
        self.addresses = {}

        for number in range(3):
            self._start(f"cache-{number}")

    def move(self, name):
        self._network.unplug(self.addresses[name])
        self._start(name)

    def _start(self, name):
        self.addresses[name] = next(self._unused_addresses)
        self._stack.enter_context(memcached(self._folder, self.addresses[name], PORT))
        self.hosts.write_text("".join(f"{address} {name}\n" for name, address in self.addresses.items()))


@pytest.mark.parametrize("is_used_between_moves", [True, False], ids=["in turn", "all at once"])
def test_servers_that_move_fail_no_request(tmp_path, stack, is_used_between_moves):
    caches = MovingServers(tmp_path, stack)
    urls = [f"{name}:{PORT}" for name in caches.addresses]
    server = stack.enter_context(cached_keystone(tmp_path / "keystone", urls, caches.hosts))
    use(server)

    for name in caches.addresses:
        caches.move(name)
        if is_used_between_moves:
            use(server)

    def has_noticed_every_move():
        use(server)
        return all(timeouts(server, url) for url in urls)

    poll(has_noticed_every_move, what="a timeout at each old address", limit=120)
    use(server)
    assert [timeouts(server, url) for url in urls] == [1, 1, 1]
