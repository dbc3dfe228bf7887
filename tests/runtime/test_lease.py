"""Leader election: there is at most one leader, even if a process pauses."""

import asyncio
from dataclasses import dataclass, replace
from unittest.mock import AsyncMock, Mock

import pytest
from structlog.testing import capture_logs

from moorage.core.meta import JsonObject, Key, ResourceType
from moorage.kube.client import Client
from moorage.kube.errors import ConnectionFailed
from moorage.kube.resources import CONFIG_MAPS, LEASES
from moorage.runtime.lease import Election, NotLeading, Terms

LEASE = Key("default", "moorage")
TERMS = Terms(duration=15, deadline=10, retry=2)


@dataclass
class Clock:
    """A monotonic clock that the test advances."""

    now: float = 1000.0

    def __call__(self) -> float:
        return self.now


def candidate(client: Client, name: str, clock: Clock) -> Election:
    return Election(client, LEASE, name, TERMS, clock=clock)


async def offline_leader(clock: Clock) -> Election:
    """A leader without a server. Its claims succeed until the test replaces `_claim`."""
    election = candidate(Mock(Client), "first", clock)
    election._claim = AsyncMock(return_value=True)  # type: ignore[method-assign]
    assert await election.attempt()
    return election


async def test_renewed_lease_is_not_taken_over(client: Client) -> None:
    clock = Clock()
    first, second = candidate(client, "first", clock), candidate(client, "second", clock)
    assert await first.attempt()
    for _ in range(20):
        clock.now += 2
        assert await first.attempt()
        assert not await second.attempt()
    lease = await client.get(LEASES, LEASE)
    assert lease["spec"]["holderIdentity"] == "first"
    assert lease["spec"]["leaseTransitions"] == 0


async def test_paused_leader_cannot_write_after_takeover(client: Client) -> None:
    clock = Clock()
    first, second = candidate(client, "first", clock), candidate(client, "second", clock)
    assert await first.attempt()
    await second.attempt()
    fenced = client.fenced(first.check)
    taken = False
    for _ in range(12):
        clock.now += 2
        taken = await second.attempt() or taken
        assert not (first.leading and second.leading)
    assert taken
    with pytest.raises(NotLeading):
        await fenced.create(CONFIG_MAPS, {"metadata": {"name": "x", "namespace": "default"}})
    assert client.calls["POST", "configmaps"] == 0
    assert not await first.attempt()
    assert (await client.get(LEASES, LEASE))["spec"]["leaseTransitions"] == 1


async def test_slow_renewal_does_not_extend_the_lease(client: Client) -> None:
    clock = Clock()
    election = candidate(client, "first", clock)
    claim = election._claim

    async def slow() -> bool:
        won = await claim()
        clock.now += 9
        return won

    election._claim = slow  # type: ignore[method-assign]
    assert await election.attempt()
    clock.now += 1
    assert not election.leading


async def test_leader_stops_at_its_deadline_if_the_server_is_unreachable(client: Client) -> None:
    clock = Clock()
    election = candidate(client, "first", clock)
    assert await election.attempt()

    async def broken() -> bool:
        raise ConnectionFailed("server", "down")

    election._claim = broken  # type: ignore[method-assign]
    clock.now += 9
    assert await election.attempt()
    clock.now += 1
    assert not await election.attempt()
    with pytest.raises(NotLeading):
        election.check()


async def test_lease_without_a_spec_is_acquired(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    empty = await client.create(LEASES, {"metadata": {"name": LEASE.name, "namespace": LEASE.namespace}})
    monkeypatch.setattr(client, "get", AsyncMock(return_value={"metadata": empty["metadata"]}))
    assert await candidate(client, "first", Clock()).attempt()


async def test_released_lease_is_acquired_immediately(client: Client) -> None:
    clock = Clock()
    first, second = candidate(client, "first", clock), candidate(client, "second", clock)
    assert await first.attempt()
    await first.release()
    assert not first.leading
    assert await second.attempt()


@pytest.mark.parametrize(("writer", "holder"), [("first", ""), ("second", "second")])
async def test_release_retries_after_a_conflict_unless_another_leads(
    client: Client, monkeypatch: pytest.MonkeyPatch, writer: str, holder: str
) -> None:
    """The Lease changes between the release's read and its write."""
    election = candidate(client, "first", Clock())
    assert await election.attempt()

    async def overtaken(rt: ResourceType, lease: JsonObject) -> JsonObject:
        monkeypatch.undo()
        await client.patch(rt, LEASE, {"spec": {"holderIdentity": writer, "renewTime": "2020-01-01T00:00:00.000000Z"}})
        return await client.replace(rt, lease)

    monkeypatch.setattr(client, "replace", overtaken)
    await election.release()
    assert (await client.get(LEASES, LEASE))["spec"].get("holderIdentity", "") == holder


async def test_concurrent_candidates_elect_one_leader(client: Client) -> None:
    clock = Clock()
    candidates = [candidate(client, f"c{number}", clock) for number in range(8)]
    won = await asyncio.gather(*(item.attempt() for item in candidates))
    assert sum(won) == 1


async def test_expiry_uses_the_local_clock_and_ignores_renew_time(client: Client) -> None:
    clock = Clock()
    first, second = candidate(client, "first", clock), candidate(client, "second", clock)
    assert await first.attempt()
    lease = await client.get(LEASES, LEASE)
    lease["spec"]["renewTime"] = "2020-01-01T00:00:00.000000Z"
    await client.replace(LEASES, lease)
    assert not await second.attempt()
    clock.now += 14.9
    assert not await second.attempt()
    clock.now += 0.1
    assert await second.attempt()


@pytest.mark.parametrize("turns", range(4))
async def test_cancellation_during_renewal_is_not_lost(client: Client, turns: int) -> None:
    """Otherwise a stopped process would keep the Lease, and block every other replica."""
    election = Election(client, LEASE, "first", replace(TERMS, retry=0), clock=Clock())
    assert await election.attempt()
    respond, requested = asyncio.Event(), asyncio.Event()

    async def renewed() -> bool:
        assert not holding.cancelling(), "renewed after the stop"
        requested.set()
        return await respond.wait()

    election._claim = renewed  # type: ignore[method-assign]
    holding = asyncio.create_task(election.hold())
    await requested.wait()
    respond.set()
    for _ in range(turns):
        await asyncio.sleep(0)
    holding.cancel()
    with pytest.raises(asyncio.CancelledError):
        await holding


async def test_pending_write_has_until_a_takeover_is_possible() -> None:
    clock = Clock()
    election = await offline_leader(clock)

    clock.now += 4
    assert election.left() == TERMS.duration - 4


@pytest.mark.parametrize(("chance", "seconds"), [(0.0, 2.0), (1.0, 2.4)])
async def test_candidate_retries_with_a_jitter(monkeypatch: pytest.MonkeyPatch, chance: float, seconds: float) -> None:
    sleep = AsyncMock()
    election = Election(Mock(Client), LEASE, "first", TERMS, clock=Clock(), sleep=sleep)
    monkeypatch.setattr(election, "_claim", AsyncMock(side_effect=[False, True]))
    monkeypatch.setattr("random.random", lambda: chance)

    await election.acquire()

    sleep.assert_awaited_once_with(pytest.approx(seconds))


@pytest.mark.parametrize(("pauses", "renewals"), [([10], 0), ([11], 0), ([9.5, 10], 1)])
async def test_leader_renews_only_before_its_deadline(pauses: list[float], renewals: int) -> None:
    clock = Clock()
    election = await offline_leader(clock)
    election._claim = claim = AsyncMock(return_value=True)  # type: ignore[method-assign]
    remaining = iter(pauses)

    async def pause(_seconds: float) -> None:
        clock.now += next(remaining)

    election.sleep = pause
    with capture_logs() as logs:
        await election.hold()

    assert claim.await_count == renewals
    assert election.left() < 0
    assert [entry["event"] for entry in logs] == ["no longer leading"]


async def test_unanswered_renewal_is_abandoned_at_the_deadline() -> None:
    clock = Clock()
    election = await offline_leader(clock)
    election._claim = asyncio.Event().wait  # type: ignore[method-assign]
    election.sleep = AsyncMock(side_effect=[None])

    clock.now += TERMS.deadline - 0.001
    await election.hold()

    assert not election.leading


async def test_unanswered_attempt_leaves_time_for_a_new_connection(monkeypatch: pytest.MonkeyPatch) -> None:
    election = await offline_leader(Clock())
    election._claim = asyncio.Event().wait  # type: ignore[method-assign]
    timeout = Mock(return_value=asyncio.timeout(0))
    monkeypatch.setattr(asyncio, "timeout", timeout)

    assert await election.attempt()

    timeout.assert_called_once_with(TERMS.deadline / 2)
    election.client.close_idle_connections.assert_called_once_with()  # type: ignore[attr-defined]


async def test_claim_that_succeeds_after_the_deadline_does_not_lead() -> None:
    clock = Clock()
    election = await offline_leader(clock)

    async def slow() -> bool:
        clock.now += TERMS.deadline
        return True

    election._claim = slow  # type: ignore[method-assign]
    assert not await election.attempt()


async def test_former_leader_does_not_release(client: Client) -> None:
    clock = Clock()
    election = candidate(client, "first", clock)
    assert await election.attempt()

    clock.now += TERMS.deadline
    await election.release()

    assert (await client.get(LEASES, LEASE))["spec"]["holderIdentity"] == "first"


async def test_released_lease_keeps_its_history_and_lasts_one_second(client: Client) -> None:
    election = candidate(client, "first", Clock())
    assert await election.attempt()
    held = (await client.get(LEASES, LEASE))["spec"]

    election.has_late_requests = True
    await election.release()

    lease = await client.get(LEASES, LEASE)
    assert (lease["spec"]["acquireTime"], lease["spec"]["leaseDurationSeconds"]) == (held["acquireTime"], 1)
    assert lease["spec"]["renewTime"] > held["renewTime"]
    assert lease["metadata"]["annotations"]["moorage.internal/late-requests"] == "true"


@pytest.mark.parametrize("change", [{"holderIdentity": "third"}, {"leaseTransitions": 1}], ids=str)
async def test_new_term_restarts_the_wait_despite_the_same_renew_time(client: Client, change: JsonObject) -> None:
    clock = Clock()
    first, second = candidate(client, "first", clock), candidate(client, "second", clock)
    assert await first.attempt()
    assert not await second.attempt()

    clock.now += TERMS.duration
    await client.patch(LEASES, LEASE, {"spec": change})
    assert not await second.attempt()

    clock.now += TERMS.duration
    assert await second.attempt()


async def test_lease_without_a_duration_lasts_as_long_as_our_own(client: Client) -> None:
    clock = Clock()
    metadata = {"name": LEASE.name, "namespace": LEASE.namespace}
    await client.create(LEASES, {"metadata": metadata, "spec": {"holderIdentity": "other"}})
    election = candidate(client, "first", clock)
    assert not await election.attempt()

    clock.now += TERMS.duration - 1
    assert not await election.attempt()
    clock.now += 1
    assert await election.attempt()
