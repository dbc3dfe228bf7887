"""A comparison with kopf counts all of an operator's work, and accepts no operator that skips some."""

from dataclasses import dataclass, field

import psutil
import pytest
from bench.harness import idle
from bench.harness.kopf_comparison import verify
from bench.harness.machine import cpu_seconds

from moorage.keystone.backend.reconcile.ldap.decide import PENDING_POLL


@dataclass
class Timeline:
    """A clock, and the CPU time that a process uses in each second."""

    usage: dict[float, float] = field(default_factory=dict)
    now: float = 0.0

    def sleep(self, seconds):
        self.now += seconds

    def monotonic(self):
        return self.now

    def cpu_seconds(self, _pid):
        return sum(used for second, used in self.usage.items() if second <= self.now)


@pytest.fixture
def timeline(monkeypatch):
    fake = Timeline()
    monkeypatch.setattr(idle, "time", fake)
    monkeypatch.setattr(idle, "cpu_seconds", fake.cpu_seconds)
    return fake


def test_delayed_reconciles_count_in_full(timeline):
    timeline.usage = {0: 1.0, PENDING_POLL + 1: 0.5, 2 * PENDING_POLL + 2: 0.25}

    assert idle.cpu_when_idle(1, resync_at=60) == 1.75


def test_housekeeping_does_not_extend_the_wait(timeline):
    timeline.usage = {5: 0.001}

    assert idle.cpu_when_idle(1, resync_at=60) == 0.001
    assert timeline.now == idle.QUIET_SECONDS


def test_run_that_reaches_a_resync_fails(timeline):
    timeline.usage = dict.fromkeys(range(50), 0.5)

    with pytest.raises(RuntimeError, match="lower --scale"):
        idle.cpu_when_idle(1, resync_at=60)


def test_cpu_clock_agrees_with_proc():
    process = psutil.Process()
    times = process.cpu_times()

    assert cpu_seconds(process.pid) == pytest.approx(times.user + times.system, abs=0.5)


def test_skipped_work_fails_the_run():
    done = {"domain": 10, "user lookup": 9}
    verify("minimal", done, ["domain"], 10)

    with pytest.raises(RuntimeError, match=r"work: user lookup \(9 of 10\), group lookup \(0 of 10\)"):
        verify("full", done, ["domain", "user lookup", "group lookup"], 10)


@pytest.mark.parametrize(
    ("side", "work", "done"), [("ours", "Event Created", 999), ("full", "domain", 999), ("full", "Event Created", 989)]
)
def test_only_a_few_events_of_kopf_may_be_missing(side, work, done):
    verify("full", {"Event Created": 999}, ["Event Created"], 1000)

    with pytest.raises(RuntimeError):
        verify(side, {work: done}, [work], 1000)
