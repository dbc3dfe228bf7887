"""A cache server that missed a write is never believed. tests/e2e/one_machine/test_lost_cache.py uses real servers."""

import os
import random
from collections import defaultdict
from itertools import permutations
from types import SimpleNamespace
from weakref import WeakSet

import pytest
from dogpile.cache.api import NO_VALUE, CachedValue
from dogpile.cache.backends.memcached import PyMemcacheBackend
from pymemcache.exceptions import MemcacheServerError, MemcacheUnexpectedCloseError, MemcacheUnknownCommandError

from moorage.openstack.scripts import replicated_cache
from moorage.openstack.scripts.replicated_cache import (
    RETRY_AFTER,
    RETRY_SLOW_AFTER,
    SLOW,
    ReplicatedBackend,
    ServerLost,
    servers_of,
)

KEY = "token"


class Server:
    """Stands in for the connection to one server. `errors` are raised by its next calls.

    After `move`, the open connection is silent. As in pymemcache, an error closes it, and the next call reconnects.
    """

    def __init__(self):
        self.entries = {}
        self.errors = []
        self.is_down = False
        self.delay = 0
        self.calls = 0
        self.connections = 0
        self._is_open = False
        self._is_stranded = False

    def move(self):
        self._is_stranded = self._is_open

    def close(self):
        self._is_open = self._is_stranded = False

    def _receive(self):
        self.calls += 1
        replicated_cache.time.now += self.delay
        self.connections += not self._is_open
        self._is_open = True

        if self.is_down or self._is_stranded:
            self.close()
            raise TimeoutError
        if self.errors:
            self.close()
            raise self.errors.pop(0)

    def get(self, key):
        self._receive()
        return self.entries.get(key)

    def set(self, key, value, **options):
        self._receive()
        self.entries[key] = value

    def delete(self, key):
        self._receive()
        self.entries.pop(key, None)


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    clock = SimpleNamespace(now=0.0)
    clock.monotonic = lambda: clock.now
    monkeypatch.setattr(replicated_cache, "time", clock)
    monkeypatch.setattr(replicated_cache, "_failed_at", {})
    monkeypatch.setattr(replicated_cache, "_slow", {})
    monkeypatch.setattr(replicated_cache, "_current_connections", defaultdict(WeakSet))
    servers_of.cache_clear()
    return clock


@pytest.fixture(autouse=True)
def volume(tmp_path, monkeypatch):
    """The volume of a pod that started before any version was written."""
    os.utime(tmp_path, (0, -1))
    monkeypatch.setattr(replicated_cache, "PAUSE_DIR", str(tmp_path))
    return tmp_path


def urls(count):
    return [f"127.0.0.1:{port}" for port in range(1, count + 1)]


def cache_on(count):
    """Return a backend, and the servers of KEY in the order in which it reads them."""
    cache = ReplicatedBackend({"url": urls(count)})
    clients = cache.client.clients
    clients.update({name: Server() for name in clients})
    return cache, [clients[name] for name in servers_of(KEY, tuple(clients))]


def version(number):
    return CachedValue(f"value {number}", {"ct": number})


@pytest.mark.parametrize("count", [1, 2, 3, 5])
def test_read_never_returns_an_entry_that_was_replaced_or_deleted(count, clock):
    cache, servers = cache_on(count)
    chance = random.Random(count)
    allowed = [NO_VALUE]

    for step in range(300):
        clock.now += chance.choice([0, 0, RETRY_AFTER])
        for server in servers:
            server.is_down = chance.random() < 0.3
            server.delay = chance.choice([0, 0, 0, SLOW, 5 * SLOW])

        value = chance.choice([version(step), NO_VALUE])
        try:
            if chance.random() < 0.5:
                cache.delete(KEY) if value is NO_VALUE else cache.set(KEY, value)
                allowed = [NO_VALUE, value]
        except ServerLost:
            allowed.append(value)  # the request fails, so Keystone has promised nothing

        assert cache.get(KEY) in allowed


@pytest.mark.parametrize(("count", "tolerated"), [(1, 0), (2, 1), (3, 1), (5, 1)])
def test_write_fails_once_the_servers_that_miss_it_could_serve_a_read(count, tolerated):
    cache, servers = cache_on(count)
    for server in servers[:tolerated]:
        server.is_down = True
    cache.delete(KEY)

    servers[tolerated].is_down = True
    with pytest.raises(ServerLost):
        cache.delete(KEY)


@pytest.mark.parametrize("lost", range(3))
def test_cache_works_without_one_of_three_servers(lost, clock):
    cache, servers = cache_on(3)
    cache.set(KEY, version(1))

    servers[lost].is_down = True
    assert cache.get(KEY) == version(1)

    cache.set(KEY, version(2))
    assert cache.get(KEY) == version(2)
    assert [server.entries[KEY] for server in servers].count(version(2)) == 2


@pytest.mark.parametrize("error", [MemcacheUnknownCommandError("Too many open connections"), ValueError(), OSError()])
def test_any_error_of_one_server_counts_as_its_loss(error):
    cache, (first, _, _) = cache_on(3)
    first.errors = [error]

    cache.set(KEY, version(1))

    assert (cache.get(KEY), first.calls) == (version(1), 1)


def test_slow_server_is_avoided_for_a_while(clock):
    cache, (first, _, _) = cache_on(3)
    first.delay = SLOW
    cache.set(KEY, version(1))
    noticed = clock.now

    clock.now = noticed + RETRY_SLOW_AFTER - 1
    cache.set(KEY, version(2))
    assert (cache.get(KEY), first.calls) == (version(2), 1)

    clock.now = noticed + RETRY_SLOW_AFTER
    cache.set(KEY, version(3))
    assert first.entries == {KEY: version(3)}


@pytest.mark.parametrize("delays", [(1, 4, 2), (2, 4, 4), (0, 1, 0)])
def test_only_the_slowest_server_is_avoided(delays):
    cache, servers = cache_on(3)
    for server, delay in zip(servers, delays, strict=True):
        server.delay = delay / 8
    cache.set(KEY, version(1))

    cache.set(KEY, version(2))

    assert [server.entries[KEY] for server in servers] == [version(2), version(1), version(2)]
    assert cache.get(KEY) == version(2)


def test_server_that_was_slower_long_ago_does_not_hide_a_slow_one(clock):
    cache, (first, second, _) = cache_on(3)
    first.delay = 5 * SLOW
    cache.set(KEY, version(1))

    clock.now += RETRY_SLOW_AFTER
    first.delay, second.delay = 0, 2 * SLOW
    cache.set(KEY, version(2))
    cache.set(KEY, version(3))

    assert second.entries == {KEY: version(2)}


@pytest.mark.parametrize(("silent", "slow"), list(permutations(range(3), 2)))
def test_slow_server_is_preferred_to_a_silent_one(silent, slow):
    cache, servers = cache_on(3)
    servers[silent].is_down = True
    servers[slow].delay = SLOW
    cache.set(KEY, version(1))

    cache.set(KEY, version(2))

    assert (cache.get(KEY), servers[silent].calls) == (version(2), 1)


@pytest.mark.parametrize("count", [1, 2])
def test_slow_server_is_used_if_every_read_needs_it(count):
    cache, (first, *_) = cache_on(count)
    first.delay = SLOW
    cache.set(KEY, version(1))

    cache.set(KEY, version(2))

    assert cache.get(KEY) == version(2)


@pytest.mark.parametrize(("written", "is_believed"), [(9, False), (10, False), (11, True)])
def test_entry_is_believed_only_if_it_is_newer_than_the_pod_and_the_last_pause(volume, written, is_believed):
    cache, _ = cache_on(3)
    cache.set(KEY, version(written))

    os.utime(volume, (0, 10))

    assert cache.get(KEY) == (version(written) if is_believed else NO_VALUE)


@pytest.mark.parametrize("reader", ["paused worker", "Job"])
def test_reader_that_believes_nothing_still_invalidates_the_keys_of_the_others(volume, reader):
    cache, servers = cache_on(3)
    region_id = CachedValue(b"region", {"ct": 1})
    cache.set_multi({KEY: version(2**40), "region": region_id})

    (volume / "paused").touch() if reader == "paused worker" else volume.rmdir()

    assert cache.get_multi([KEY, "region"]) == [NO_VALUE, region_id]
    cache.delete(KEY)
    assert not any(KEY in server.entries for server in servers)


def test_failed_server_is_avoided_for_a_while(clock):
    cache, (first, _, _) = cache_on(3)
    first.errors = [TimeoutError()]
    cache.set(KEY, version(1))

    clock.now += RETRY_AFTER - 1
    cache.set(KEY, version(2))
    assert (cache.get(KEY), first.calls) == (version(2), 1)

    clock.now += 1
    cache.set(KEY, version(3))
    assert first.entries == {KEY: version(3)}


def test_read_misses_instead_of_waiting_for_servers_that_have_failed():
    cache, (first, second, _) = cache_on(3)
    cache.set(KEY, version(1))
    first.is_down = second.is_down = True

    assert cache.get_multi([KEY, KEY]) == [NO_VALUE, NO_VALUE]
    assert (first.calls, second.calls) == (2, 2)


def test_avoided_server_is_tried_when_a_write_needs_it():
    cache, (first, second, _) = cache_on(3)
    first.errors = [TimeoutError()]
    cache.set(KEY, version(1))

    second.is_down = True
    cache.set(KEY, version(2))

    assert cache.get(KEY) == version(2)


@pytest.mark.parametrize("error", [ConnectionResetError(), MemcacheUnexpectedCloseError()])
def test_restarted_server_is_reconnected(error):
    cache, (server,) = cache_on(1)
    server.errors = [error]

    cache.set(KEY, version(1))

    assert cache.get(KEY) == version(1)


@pytest.mark.parametrize(("count", "moved"), [(1, 1), (2, 2), (3, 2), (3, 3)])
def test_write_finds_servers_that_have_moved(count, moved):
    cache, servers = cache_on(count)
    cache.set(KEY, version(1))
    for server in servers[-moved:]:
        server.move()

    cache.delete(KEY)

    assert cache.get(KEY) is NO_VALUE


def test_write_gives_up_after_two_attempts_at_each_silent_server():
    cache, (first, second, third) = cache_on(3)
    first.is_down = second.is_down = True

    with pytest.raises(ServerLost):
        cache.delete(KEY)

    assert (first.calls, second.calls, third.calls) == (2, 2, 1)


def test_failure_in_one_region_replaces_the_connections_of_the_others(clock):
    region, (connection, *_) = cache_on(3)
    other_region, other_connections = cache_on(3)
    region.delete(KEY)
    other_region.delete(KEY)
    connection.move()
    other_connections[0].move()
    region.delete(KEY)

    clock.now += RETRY_AFTER
    other_region.set(KEY, version(1))
    other_region.set(KEY, version(2))

    assert [server.entries for server in other_connections] == [{KEY: version(2)}] * 3
    assert [server.connections for server in other_connections] == [2, 1, 1]


def test_value_that_a_server_refuses_removes_its_predecessor():
    cache, servers = cache_on(3)
    cache.set(KEY, version(1))
    for server in servers:
        server.errors = [MemcacheServerError("object too large for cache")]

    cache.set(KEY, version(2))

    assert cache.get(KEY) is NO_VALUE


def test_several_keys_at_once():
    cache, _ = cache_on(3)

    cache.set_multi({"a": version(1), "b": version(2)})
    cache.delete_multi(["a"])

    assert cache.get_multi(["a", "b"]) == [NO_VALUE, version(2)]


def test_first_server_is_that_of_the_stock_backend():
    hasher = PyMemcacheBackend({"url": urls(5)}).client.hasher

    for key in "abcdefgh":
        chosen = servers_of(key, tuple(urls(5)))
        assert (chosen[0], len(set(chosen))) == (hasher.get_node(key), 3)


@pytest.mark.parametrize(("options", "timeout"), [({}, 1), ({"socket_timeout": 0.2}, 0.2)])
def test_each_request_is_confirmed_within_the_timeout_and_never_repeated(options, timeout):
    cache = ReplicatedBackend({"url": urls(1), "enable_retry_client": True, **options})

    (connection,) = cache.client.clients.values()
    assert (connection.timeout, connection.connect_timeout, connection.default_noreply) == (timeout, timeout, False)
    assert not cache.enable_retry_client
