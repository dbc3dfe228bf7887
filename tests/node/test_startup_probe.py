"""A startup probe notices a port that opens within a period, and gives a container as long as a kubelet would."""

import asyncio
import socket
from types import SimpleNamespace

import pytest

from moorage.node.pods import probes
from moorage.node.pods.probe_actions import HandlerRunner
from moorage.node.pods.probes import ProbeCallbacks, Prober, ProbeResult

CLOSED = ProbeResult(False, port_is_closed=True)
UNHEALTHY = ProbeResult(False)
HEALTHY = ProbeResult(True)


@pytest.fixture
def probe(monkeypatch):
    """Runs a startup probe on a simulated clock. Returns the times of its attempts and of its counted failures."""

    async def run(result_at):
        times = SimpleNamespace(now=0, attempts=[], failures=[])

        async def sleep(seconds):
            times.now += seconds

        async def attempt(_probe):
            times.attempts.append(times.now)
            return result_at(times.now)

        monkeypatch.setattr(probes, "asyncio", SimpleNamespace(sleep=sleep, TaskGroup=asyncio.TaskGroup))
        callbacks = ProbeCallbacks(lambda: None, lambda *_: times.failures.append(times.now))
        await Prober({"startupProbe": {"periodSeconds": 10, "failureThreshold": 3}}, attempt, callbacks)._all()
        return times

    return run


@pytest.mark.parametrize("opens_at", [0.1, 3.3, 9.9, 10.1, 19.9])
async def test_open_port_is_noticed_within_the_period(probe, opens_at):
    times = await probe(lambda now: HEALTHY if now >= opens_at else CLOSED)
    assert opens_at <= times.now < opens_at + 0.5


@pytest.mark.parametrize("opens_at", [0, 0.1, 9.9, 15, 100])
async def test_one_failure_counts_per_period(probe, opens_at):
    times = await probe(lambda now: UNHEALTHY if now >= opens_at else CLOSED)
    assert times.failures == pytest.approx([0, 10, 20])


async def test_unhealthy_server_gets_one_request_per_period(probe):
    times = await probe(lambda _: UNHEALTHY)
    assert times.attempts == [0, 10, 20]


@pytest.mark.parametrize("handler", ["httpGet", "tcpSocket"])
async def test_refused_connection_is_a_closed_port(handler):
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        result = await HandlerRunner("127.0.0.1", {}, None).attempt({handler: {"port": refusing.getsockname()[1]}}, 30)

    assert result.port_is_closed
