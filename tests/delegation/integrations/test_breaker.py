"""The circuit breaker in a server whose threads stop between requests."""

import sys
from types import SimpleNamespace

import pytest

from moorage_auth.exceptions import Unavailable
from moorage_auth.middleware import breaker
from moorage_auth.middleware.background import threads_run_while_idle

TIMEOUT = 5


class Worker:
    """Requests whose names are in `hung` time out. Only they move the clock."""

    def __init__(self):
        self.now, self.waited, self.hung = 0, 0, set()
        self._breaker = breaker.CircuitBreaker()

    def succeeds(self, name):
        try:
            self._breaker.call(
                name, lambda: self._send(name, TIMEOUT), lambda: self._send("ping", breaker.PING_TIMEOUT)
            )
        except Unavailable:
            return False
        return True

    def _send(self, name, timeout):
        if name in self.hung:
            self.now += timeout
            self.waited += timeout
            raise Unavailable("timed out")
        return 200, {}


@pytest.fixture
def worker(monkeypatch):
    worker = Worker()
    monkeypatch.setitem(sys.modules, "uwsgi", SimpleNamespace(has_threads=0))
    monkeypatch.setattr(breaker, "perf_counter", lambda: worker.now)
    monkeypatch.setattr(breaker.threading, "Thread", None)
    return worker


def test_next_request_succeeds_after_one_stall(worker):
    worker.hung = {"a"}
    assert not worker.succeeds("a")

    worker.hung = set()
    assert worker.succeeds("a")


@pytest.mark.parametrize(("is_ping_hung", "pause"), [(True, 4), (False, 20)])
def test_worker_stays_mostly_free_and_recovers(worker, is_ping_hung, pause):
    names = [f"user-{n}" for n in range(2 * breaker.MAX_PROBES)]
    worker.hung = {*names, "ping"} if is_ping_hung else set(names)
    assert not any(map(worker.succeeds, names))

    started, worker.waited = worker.now, 0
    for name in names * 20:
        worker.now += 1
        assert not worker.succeeds(name)
    assert worker.waited <= (worker.now - started) / 4

    worker.hung = set()
    worker.now += pause
    assert all(map(worker.succeeds, names))


def test_one_hung_user_does_not_block_the_others(worker):
    worker.hung = {"a", "b"}

    for name in "aab":
        assert not worker.succeeds(name)
        assert worker.succeeds("other")


@pytest.mark.parametrize(
    ("is_patched", "parent", "expected"), [(True, None, False), (True, "hub", True), (False, None, True)]
)
def test_green_threads_run_only_in_eventlets_own_server(monkeypatch, is_patched, parent, expected):
    monkeypatch.setitem(sys.modules, "eventlet.patcher", SimpleNamespace(is_monkey_patched=lambda _: is_patched))
    monkeypatch.setitem(sys.modules, "greenlet", SimpleNamespace(getcurrent=lambda: SimpleNamespace(parent=parent)))

    assert threads_run_while_idle() is expected
