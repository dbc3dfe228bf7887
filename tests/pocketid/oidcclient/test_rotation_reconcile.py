"""Scheduled rotation through the controller: intervals, windows, instance spacing and daylight saving time.

test_rotation.py tests the scheduling rules alone.
"""

from typing import Any

import pytest
from prometheus_client import REGISTRY
from tests.crashpoints import reconcile_until_stable

from moorage.core.meta import Key
from moorage.kube.resources import SECRETS
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.oidcclient.credentials.render import ROTATED_AT, SCHEDULED_AT
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND
from moorage.runtime.reconciler import Reconciler

from .harness import INSTANCE_KEY, KEY, NAMESPACE, SECRET, Harness, create_ready_client, rejected
from .rotations import HOURLY, create_spaced_clients, instance_time, secrets_issued

NIGHTLY = {"enabled": True, "window": {"opens": "0 3 * * *", "closesAfter": "2h"}}
BRIEFLY = {"enabled": True, "window": {"opens": "0 3 * * *", "closesAfter": "20m"}}
BOTH = {"enabled": True, "interval": "2h", "window": {"opens": "0 3 * * *", "closesAfter": "2h"}}


def deferred(reason: str) -> float:
    """Return the client's deferral counter for this reason."""
    labels = {"namespace": NAMESPACE, "name": KEY.name, "reason": reason}
    return REGISTRY.get_sample_value("pocketid_operator_oidcclient_rotation_deferred_total", labels) or 0.0


async def annotated(env: Harness, **notes: str | None) -> None:
    """Patch the credentials Secret's annotations."""
    await env.client.patch(SECRETS, Key(NAMESPACE, SECRET), {"metadata": {"annotations": notes}})


async def rotates(env: Harness, to: str) -> bool:
    """Reconcile at this time, and return whether the secret was rotated."""
    before = secrets_issued(env)
    env.set_time(to)
    await env.settle()
    await env.verified_secret()
    return secrets_issued(env) > before


@pytest.mark.case("PIDR1")
async def test_rotation_happens_exactly_at_the_end_of_the_interval(env: Harness) -> None:
    env.set_time("2027-01-01T12:00:00")
    await create_ready_client(env, clientSecretRotation=HOURLY)
    await annotated(env, **{ROTATED_AT: "2027-01-01T12:00:00Z"})
    assert not await rotates(env, "2027-01-01T12:59:00")
    assert await rotates(env, "2027-01-01T13:00:00")


@pytest.mark.case("PIDR2", "PIDR13")
@pytest.mark.parametrize("anchor", [None, "soon", "2027-13-01T00:00:00Z"])
async def test_unreadable_rotation_time_falls_back_to_creation(env: Harness, anchor: str | None) -> None:
    await create_ready_client(env, clientSecretRotation=HOURLY)
    await annotated(env, **{ROTATED_AT: anchor})
    env.advance(minutes=58)
    await env.settle()
    assert secrets_issued(env) == 1
    env.advance(minutes=3)
    await env.settle()
    assert secrets_issued(env) == 2
    await env.verified_secret()


@pytest.mark.case("PIDR8")
async def test_deferral_emits_one_event_and_none_for_a_new_secret(env: Harness) -> None:
    await env.create(clientSecretRotation=BOTH)
    env.set_time(f"{env.now().year + 2}-01-01T12:00:00")
    counts, before = [], deferred("window_closed")
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx, lambda _ref, event: env.events.append(event))
        for hours in (0, 3, 1):
            env.advance(hours=hours)
            await reconciler(KEY)
            counts.append(sum(event.reason == "RotationDeferred" for event in env.events))
    assert counts == [0, 1, 1]
    assert deferred("window_closed") == before + 2


@pytest.mark.case("PIDR3", "PIDR8", "PIDR14")
async def test_due_rotation_waits_for_its_window(env: Harness) -> None:
    env.set_time("2027-01-01T12:00:00")
    await create_ready_client(env, clientSecretRotation=BOTH)
    before = deferred("window_closed")
    assert not await rotates(env, "2027-01-02T02:59:59")
    assert deferred("window_closed") > before
    assert (await env.ready_status())[0] == "True/Reconciled"
    assert await rotates(env, "2027-01-02T03:00:01")
    await annotated(env, **{ROTATED_AT: "2027-01-02T01:00:00Z"})
    assert not await rotates(env, "2027-01-02T05:00:00")
    await annotated(env, **{ROTATED_AT: "2027-01-02T01:00:00Z"})
    assert await rotates(env, "2027-01-03T04:59:50")


@pytest.mark.case("PIDR6")
async def test_a_window_alone_rotates_once_per_opening(env: Harness) -> None:
    env.set_time("2027-01-01T12:00:00")
    await create_ready_client(env, clientSecretRotation=NIGHTLY)
    assert not await rotates(env, "2027-01-02T02:59:00")
    assert await rotates(env, "2027-01-02T03:10:00")
    assert not await rotates(env, "2027-01-02T03:40:00")
    assert not await rotates(env, "2027-01-02T04:59:00")
    assert await rotates(env, "2027-01-03T03:00:01")


@pytest.mark.case("PIDR6", "PIDR10")
async def test_manual_rotation_counts_for_the_current_window(env: Harness) -> None:
    env.set_time("2027-01-01T12:00:00")
    await create_ready_client(env, clientSecretRotation=NIGHTLY)
    assert await rotates(env, "2027-01-02T03:10:00")
    await env.annotate(regenerate_client_secret="true")
    assert await rotates(env, "2027-01-02T03:20:00")
    assert not await rotates(env, "2027-01-02T03:30:00")


@pytest.mark.case("PIDR7", "PIDR14")
async def test_missed_window_rotates_in_the_next(env: Harness) -> None:
    env.set_time("2027-01-01T12:00:00")
    await create_ready_client(env, clientSecretRotation=NIGHTLY)
    before = deferred("window_missed")
    assert not await rotates(env, "2027-01-02T09:00:00")
    assert deferred("window_missed") > before
    assert await rotates(env, "2027-01-03T03:30:00")


@pytest.mark.case("PIDR16")
@pytest.mark.parametrize("rotation", [HOURLY, NIGHTLY, BOTH], ids=["interval", "window", "both"])
async def test_a_new_client_waits_for_no_window(env: Harness, rotation: dict[str, Any]) -> None:
    env.set_time("2027-01-01T12:00:00")
    await env.create(clientSecretRotation=rotation)
    await env.reconcile_once()
    assert (await env.ready_status())[0] == "True/Reconciled"
    await env.verified_secret()
    assert SCHEDULED_AT not in await env.annotations()


@pytest.mark.case("PIDR9", "PIDR10", "PIDR12")
async def test_instance_spacing_defers_only_scheduled_rotations(env: Harness) -> None:
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": {"OIDCClientRotation": {"minSpacing": "4h"}}})
    env.set_time("2027-01-01T12:00:00")
    await create_ready_client(env, clientSecretRotation=HOURLY)
    assert await rotates(env, "2027-01-01T13:00:10")
    known = await instance_time(env)
    assert known == (await env.annotations())[SCHEDULED_AT]
    before = deferred("min_spacing")
    assert not await rotates(env, "2027-01-01T14:30:00")
    assert deferred("min_spacing") > before
    await env.annotate(regenerate_client_secret="true")
    assert await rotates(env, "2027-01-01T16:30:00")
    assert await instance_time(env) == known
    assert not await rotates(env, "2027-01-01T17:20:00")
    assert await rotates(env, "2027-01-01T17:30:10")
    assert await instance_time(env) == (await env.annotations())[SCHEDULED_AT] != known


@pytest.mark.case("PIDR9", "PIDR13")
@pytest.mark.parametrize(
    "time", ["2099-12-31T23:59:59Z", "9999-12-31T23:59:59Z", "9999-12-31T23:59:59-10:00", "0001-01-01T00:00:00Z"]
)
@pytest.mark.parametrize("name", ["last-scheduled-rotation-at", "last-rotated-at"])
async def test_impossible_timestamp_annotation_blocks_no_rotation(env: Harness, time: str, name: str) -> None:
    names = await create_spaced_clients(env, "tenant", "neighbour")
    before = await env.verified_secret("neighbour-oidc-credentials")
    marked = {"metadata": {"annotations": {f"pocketid.internal/{name}": time}}}
    await env.client.patch(SECRETS, Key(NAMESPACE, "tenant-oidc-credentials"), marked)
    status = {"status": {"lastRotatedClientSecret": "2099-12-31T23:59:59Z"}}
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, status, subresource="status")
    for clock in ("2027-01-01T12:10:00", "2027-01-01T13:10:00", "2027-01-01T13:45:00"):
        env.set_time(clock)
        for client in names:
            await env.settle(Key(NAMESPACE, client))
            assert (await env.ready_status(client))[0] == "True/Reconciled"
    assert await env.verified_secret("neighbour-oidc-credentials") != before
    assert (await instance_time(env) or "").startswith("2027-01-01T13:")


@pytest.mark.case("PIDR9")
async def test_clients_of_one_instance_take_turns(env: Harness) -> None:
    names = await create_spaced_clients(env, "one", "two")
    counts = []
    for minute in (1, 2, 32):
        env.set_time(f"2027-01-01T13:{minute:02}:00")
        for name in names:
            await env.settle(Key(NAMESPACE, name))
        counts.append(sorted(len(values) for values in env.fake.issued_secrets.values()))
    assert counts == [[1, 2], [1, 2], [2, 2]]


async def secrets_after(env: Harness, moment: str, *names: str) -> list[int]:
    """Reconcile these clients at this time, and count the secrets that each client has ever had."""
    env.set_time(moment)
    for name in names:
        await env.settle(Key(NAMESPACE, name))
    return [len(values) for values in env.fake.issued_secrets.values()]


@pytest.mark.slow
@pytest.mark.case("PIDR9")
async def test_short_window_is_shared_round_robin(env: Harness) -> None:
    """The clients are reconciled in the same order every night."""
    names = await create_spaced_clients(env, "one", "two", "three", rotation=BRIEFLY)
    nights = [await secrets_after(env, f"2027-01-0{day}T03:00:00", *names) for day in (2, 3, 4, 5)]
    assert nights == [[2, 1, 1], [2, 2, 1], [2, 2, 2], [3, 2, 2]]


@pytest.mark.case("PIDR9")
async def test_turn_unused_by_the_oldest_secret_passes_to_the_next(env: Harness) -> None:
    await create_spaced_clients(env, "one", "two", rotation=BRIEFLY)
    assert await secrets_after(env, "2027-01-02T03:00:00", "one") == [2, 1]
    assert await secrets_after(env, "2027-01-03T03:00:00", "one") == [2, 1]
    assert await secrets_after(env, "2027-01-03T03:01:00", "one") == [3, 1]


@pytest.mark.case("PIDR9")
async def test_older_secret_that_is_not_due_reserves_no_turn(env: Harness) -> None:
    await create_spaced_clients(env, "one", rotation=BRIEFLY)
    await create_spaced_clients(env, "two", rotation={"enabled": True, "interval": "720h"})
    assert await secrets_after(env, "2027-01-02T03:00:00", "one") == [2, 1]
    assert await secrets_after(env, "2027-01-03T03:00:00", "one") == [3, 1]


@pytest.mark.case("PIDR9")
async def test_backdated_annotation_wins_no_turn(env: Harness) -> None:
    names = await create_spaced_clients(env, KEY.name, "two", rotation=BRIEFLY)
    assert await secrets_after(env, "2027-01-02T03:00:00", *names) == [2, 1]
    await annotated(env, **{ROTATED_AT: "2001-01-01T00:00:00Z"})
    await env.settle()
    assert await secrets_after(env, "2027-01-03T03:00:00", *names) == [2, 2]


@pytest.mark.case("PIDR11", "PIDR12")
async def test_instance_rotation_time_is_restored_and_never_decreases(env: Harness) -> None:
    env.set_time("2027-01-01T12:00:00")
    await create_ready_client(env, clientSecretRotation={"enabled": True, "interval": "48h"})
    for written, known in (
        ("2027-01-01T11:00:00Z", "2027-01-01T11:00:00Z"),
        ("2027-01-01T09:00:00Z", "2027-01-01T11:00:00Z"),
        ("2027-01-01T11:30:00Z", "2027-01-01T11:30:00Z"),
    ):
        await annotated(env, **{SCHEDULED_AT: written})
        await env.settle()
        assert await instance_time(env) == known


@pytest.mark.case("PIDR4", "PIDR5", "PIDR14")
@pytest.mark.parametrize("window", [
    {"opens": "0 * * * *", "closesAfter": "1h"}, {"opens": "61 3 * * *", "closesAfter": "1h"},
    {"opens": "CRON_TZ=Europe/Nowhere 0 3 * * *", "closesAfter": "1h"},
], ids=["as long as the gap", "no such minute", "no such zone"])  # fmt: skip
async def test_invalid_window_is_reported_and_blocks_only_scheduled_rotation(
    env: Harness, window: dict[str, str]
) -> None:
    before = deferred("window_error")
    old = await create_ready_client(env, clientSecretRotation={"enabled": True, "window": window})
    assert (await env.ready_status())[0] == "False/SecretReconcileError"
    assert deferred("window_error") > before
    env.server_client().secrets.clear()
    await env.settle()
    second = await env.verified_secret()
    assert second != old
    await env.annotate(regenerate_client_secret="true")
    await env.settle()
    assert await env.verified_secret() != second


@pytest.mark.case("PIDR15")
async def test_rotation_metrics_are_dropped_when_rotation_is_disabled(env: Harness) -> None:
    labels = {"namespace": NAMESPACE, "name": KEY.name}
    name = "pocketid_operator_oidcclient_rotation_interval_seconds"
    await create_ready_client(env, clientSecretRotation=HOURLY)
    assert REGISTRY.get_sample_value(name, labels) == 3600
    await env.edit(clientSecretRotation={"enabled": False})
    await env.settle()
    assert REGISTRY.get_sample_value(name, labels) is None
    await env.client.delete(KIND.resource, KEY)
    await env.settle()
    assert REGISTRY.get_sample_value("pocketid_operator_oidcclient_rotation_enabled", labels) is None


@pytest.mark.slow
@pytest.mark.case("PIDX9")
@pytest.mark.parametrize(
    ("night", "opens"),
    [
        ("2027-03-28", "30 2 * * *"),
        ("2027-03-28", "0 3 * * *"),
        ("2027-10-31", "30 2 * * *"),
        ("2027-10-31", "0 3 * * *"),
    ],
    ids=["skipped hour", "hour after it", "hour that comes twice", "hour after that"],
)
async def test_daylight_saving_change_rotates_at_most_once(
    env: Harness, monkeypatch: pytest.MonkeyPatch, night: str, opens: str
) -> None:
    monkeypatch.setenv("TZ", "Europe/Berlin")
    env.set_time(f"{night}T00:00:00")
    env.advance(hours=-12)
    await create_ready_client(
        env, clientSecretRotation={"enabled": True, "window": {"opens": opens, "closesAfter": "1h"}}
    )
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        for least in (0, 1):
            before = secrets_issued(env)
            for _ in range(48):
                env.advance(minutes=30)
                await reconciler(KEY)
            assert least <= secrets_issued(env) - before <= 1
            await env.verified_secret()


@pytest.mark.case("PIDX10", "PIDS10")
@pytest.mark.parametrize("ahead", [300.0, -300.0], ids=["server ahead", "server behind"])
async def test_clock_skew_does_not_change_the_overlap(env: Harness, ahead: float) -> None:
    """The overlap is measured on the server's clock."""
    env.fake.clock.offset += ahead
    old = await create_ready_client(env, clientSecretRotation=HOURLY, clientSecretOverlap="10m")
    env.advance(hours=1)
    await env.settle()
    assert await env.verified_secret() != old
    env.advance(minutes=9)
    await env.settle()
    assert not await rejected(env, old)
    env.advance(minutes=2)
    await env.settle()
    assert await rejected(env, old)
    await env.verified_secret()


@pytest.mark.case("PIDS10")
async def test_overlap_starts_at_replacement_regardless_of_age(env: Harness) -> None:
    old = await create_ready_client(env, clientSecretOverlap="1h")
    env.advance(days=30)
    await env.annotate(regenerate_client_secret="true")
    await env.settle()
    second = await env.verified_secret()
    assert not await rejected(env, old)
    env.advance(minutes=61)
    await env.settle()
    assert await rejected(env, old)
    await env.set_secret("source", value="a-declared-secret-0123456789")
    await env.edit(clientSecretRef={"name": "source", "key": "value"})
    await env.settle()
    assert not await rejected(env, second)
    env.advance(minutes=61)
    await env.settle()
    assert await rejected(env, second)


@pytest.mark.slow
@pytest.mark.case("PIDR9", "PIDS13")
async def test_overlap_equal_to_the_interval_keeps_two_secrets(env: Harness) -> None:
    await create_ready_client(env, clientSecretRotation=HOURLY, clientSecretOverlap="1h")
    before = await env.verified_secret()
    async with env.context() as ctx:
        for _ in range(50):
            env.advance(minutes=60, seconds=5)
            await reconcile_until_stable(CONTROLLER, ctx, KEY)
            assert len(env.server_client().secrets) <= 2
            assert not await rejected(env, before)
            before = await env.verified_secret()
