"""Probes repeat in the background, confirm an outage, and lock no account."""

import asyncio
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
from tests.runtime.widget import KIND
from tests.waiting import until

from moorage.core.health import PROBE_AT, Check, Result
from moorage.core.meta import Key
from moorage.runtime import probes
from moorage.runtime.context import ReconcileContext
from moorage.runtime.lockouts import Credential

SUBJECT = (KIND.resource, Key("default", "widget"))
PASSED = Check("Server", Result.PASSED, "Responds")
SILENT = Check("Server", Result.UNREACHABLE, "Silent")
REFUSED = Check("Server", Result.FAILED, "WrongPassword", "it is refused", may_lock=True)
PASSWORD = Credential("account", "s3cret", "revision-1")


class Probed:
    """A server that gives its responses in turn, and repeats the last."""

    def __init__(self):
        self.responses = [PASSED]
        self.runs = 0
        self.enqueued = 0
        self.annotations = {}
        self.now = datetime.now(UTC)

        self.obj = {"metadata": {"annotations": self.annotations}}
        cache = SimpleNamespace(get=lambda *_: self.obj)
        self.ctx = ReconcileContext(None, cache, None, clock=lambda: self.now)
        self.probe = probes.Probe("Server", self._run, "password", credential=PASSWORD)

    async def _run(self):
        self.runs += 1
        return self.responses.pop(0) if len(self.responses) > 1 else self.responses[0]

    async def check(self, seconds_later=0, **changes):
        self.now += timedelta(seconds=seconds_later)
        return await self.ctx.probes.check(self.ctx, SUBJECT, replace(self.probe, **changes))

    def restart(self):
        refusals = self.ctx.probes.lockouts.to_store(SUBJECT, self.obj, self.now)
        self.obj["status"] = {"health": {"refusals": refusals}}
        self.ctx.probes = probes.Prober()

    def start_controller(self):
        self.ctx.probes.interval = 0.001
        self.ctx.wakers[KIND.resource] = self._enqueue

    def _enqueue(self, _key, _after):
        self.enqueued += 1


@pytest.fixture
async def server():
    probed = Probed()
    yield probed
    probed.ctx.probes.stop()


async def test_result_is_reused_until_it_is_due_or_the_inputs_change(server):
    await server.check()
    await server.check(119)
    assert server.runs == 1

    await server.check(1)
    await server.check(inputs="another password")
    assert server.runs == 3


async def test_a_probe_can_shorten_its_interval(server):
    for _ in range(3):
        await server.check(10, interval=10)

    assert server.runs == 3


async def test_one_lost_packet_changes_nothing(server):
    server.responses = [SILENT, PASSED, SILENT, PASSED, SILENT]

    assert [await server.check(120) for _ in range(5)] == [PASSED, PASSED, PASSED, PASSED, SILENT]


async def test_refused_password_is_tried_twice_in_half_an_hour(server):
    server.responses = [REFUSED]
    for _ in range(39):
        await server.check(60)
    assert server.runs == 2

    server.annotations[PROBE_AT] = "now"
    await server.check()
    assert server.runs == 3


async def test_restarts_cause_no_attempt(server):
    server.responses = [REFUSED]
    server.annotations[PROBE_AT] = "earlier"
    for _ in range(39):
        assert await server.check(60) == REFUSED
        server.restart()
        server.restart()  # before anything has asked for the probe

    assert server.runs == 2
    assert PASSWORD.value not in str(server.obj)

    await server.check(credential=Credential("account", "changed meanwhile", "revision-2"))
    assert server.runs == 3


async def test_probes_with_one_password_share_its_attempts_and_its_recovery(server):
    server.responses = [REFUSED, PASSED]
    await asyncio.gather(server.check(), server.check(name="Other"))
    assert server.runs == 1

    server.ctx.probes.retry_once(SUBJECT, "Other", server.now)
    assert [await server.check(name="Other"), await server.check()] == [PASSED, PASSED]

    server.restart()
    assert server.obj["status"]["health"]["refusals"] == []


@pytest.mark.parametrize(("account", "attempts"), [("account", 1), ("another account", 2)])
async def test_passwords_of_one_account_share_its_count(server, account, attempts):
    server.responses = [REFUSED]
    await server.check()

    for _ in range(30):
        await server.check(60, name="Other", credential=Credential(account, "typo", "revision-2"))
    assert server.runs == 1 + attempts


async def test_server_can_postpone_the_next_probe(server):
    server.responses = [Check("Server", Result.UNTESTABLE, "Busy", retry_after=600)]
    await server.check()
    await server.check(599)
    assert server.runs == 1

    await server.check(1)
    assert server.runs == 2


async def test_only_a_changed_result_enqueues(server):
    server.start_controller()
    await server.check()
    before = server.enqueued

    await until(lambda: server.runs > 5)
    assert server.enqueued == before

    server.responses = [SILENT]
    await until(lambda: server.enqueued > before)
    assert await server.check() == SILENT


async def test_probe_lapses_when_reconciles_stop_asking(server):
    server.start_controller()
    await server.check()
    server.ctx.probes.suspend(SUBJECT)
    before = server.runs

    other = Probed()
    await server.check(name="Other", run=other.probe.run)
    await until(lambda: other.runs > 10)

    assert server.runs <= before + 1


async def test_hanging_probe_does_not_block_the_reconcile(server, monkeypatch):
    monkeypatch.setattr(probes, "WAIT_SECONDS", 0)

    assert (await server.check(run=asyncio.Event().wait)).result is Result.PENDING


async def test_unexpected_error_is_unknown(server):
    server.responses = []

    assert (await server.check()).result is Result.UNTESTABLE
