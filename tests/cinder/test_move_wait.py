"""A restart of a volume service waits for running moves. tests/e2e/cinder has real ones."""

from types import SimpleNamespace

import pytest
from tests.cinder.harness import BACKEND, CINDER, cephx_key, deployed, with_storage

from moorage.cinder.backend import running_moves
from moorage.cinder.workload import health
from moorage.cinder.workload.diagnosis import Diagnosis
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.openstack.kinds import DEPLOYMENT, POD, SECRET

pytestmark = pytest.mark.slow
HOST, OTHER = "cinder@rbd-a", "cinder@nfs-a"
BEFORE, STARTED, AFTER = (f"2020-01-01T00:0{minute}:00Z" for minute in range(3))
VOLUME = "cinder-volume-rbd-a"


@pytest.fixture
def monitor(monkeypatch):
    """The monitor of rbd-a. It does not respond while `moves` is None."""
    stub = SimpleNamespace(moves={HOST: AFTER}, reason="", requests=0)

    async def diagnose(_ctx, _pod, host):
        return None if stub.moves is None else Diagnosis(host=host, reason=stub.reason)

    async def request_moves(_ctx, _pod):
        stub.requests += 1
        response = {"host": HOST, "latestMoves": stub.moves}
        return None if stub.moves is None else running_moves.Moves.model_validate(response)

    monkeypatch.setattr(health, "_diagnosis", diagnose)
    monkeypatch.setattr(running_moves, "_request_moves", request_moves)
    return stub


@pytest.fixture
async def harness(tmp_path, monitor):
    container = {"name": "cinder-volume", "image": "x", "imageID": "x", "ready": True, "restartCount": 0}
    container["state"] = {"running": {"startedAt": STARTED}}
    status = {"phase": "Running", "podIP": "127.0.0.1", "containerStatuses": [container]}

    async with deployed(tmp_path, with_storage) as opened:
        for name in ("rbd-a", "nfs-a"):
            await opened.add_pod(name, await opened.get(DEPLOYMENT, f"cinder-volume-{name}"), status)
        yield opened


async def restarts(harness):
    await harness.drive()
    return harness.writes.count(("update", "Deployment", VOLUME))


async def held(harness):
    return held_change_of(await harness.get(BACKEND, "rbd-a"))


async def edit_backend(harness, value="1"):
    await harness.edit(BACKEND, "rbd-a", extraOptions={"reserved_percentage": value})


async def edit_cinder(harness):
    await harness.edit(CINDER, "cinder", extraConfig={"DEFAULT": {"osapi_max_limit": "50"}})


async def rotate_key(harness):
    await harness.store_key(cephx_key(1))


async def force(harness):
    annotations = {FORCE_ROLLOUT: (await held(harness)).revision}
    await harness.client.patch(BACKEND, harness.key("rbd-a"), {"metadata": {"annotations": annotations}})


async def expire(harness):
    status = {"waitingForMovesSince": AFTER}
    await harness.client.patch(BACKEND, harness.key("rbd-a"), {"status": status}, subresource="status")


@pytest.mark.parametrize("change", [edit_backend, edit_cinder, rotate_key])
async def test_change_waits_until_the_move_ends(harness, monitor, change):
    await change(harness)
    assert await restarts(harness) == 0
    assert (await held(harness)).cause == "WaitingForMoves"
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "False"

    monitor.moves = None
    assert await restarts(harness) == 0

    monitor.moves = {}
    assert (await restarts(harness), await held(harness)) == (1, None)
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"


@pytest.mark.parametrize(
    "report",
    [{"moves": {HOST: BEFORE, OTHER: BEFORE, "gone@rbd-a": AFTER}}, {"moves": None}, {"reason": "HeartbeatStale"}],
    ids=["dead moves", "unreachable monitor", "broken service"],
)
async def test_change_does_not_wait(harness, monitor, report):
    vars(monitor).update(report)
    await edit_backend(harness)
    assert await restarts(harness) == 1


async def test_destination_waits_while_the_source_runs(harness, monitor):
    monitor.moves = {OTHER: AFTER}
    await edit_backend(harness)
    assert await restarts(harness) == 0

    await harness.client.delete(POD, harness.key("nfs-a"))
    assert await restarts(harness) == 1


@pytest.mark.parametrize("end", [force, expire])
async def test_ending_one_wait_does_not_end_the_next(harness, end):
    await edit_backend(harness)
    assert await restarts(harness) == 0

    await end(harness)
    assert await restarts(harness) == 1

    await edit_backend(harness, "2")
    assert await restarts(harness) == 1


async def test_limit_of_zero_turns_the_wait_off(harness):
    await harness.edit(CINDER, "cinder", volume={"moveWaitSeconds": 0})
    await edit_backend(harness)
    assert await restarts(harness) == 1


async def test_forced_key_does_not_wait(harness):
    harness.failing.add(f"{VOLUME}-key-check")
    await rotate_key(harness)
    await harness.drive()

    await force(harness)
    assert await restarts(harness) == 1


async def test_withdrawn_key_stops_a_waiting_service(harness):
    await edit_backend(harness)
    await harness.drive()

    await harness.client.delete(SECRET, harness.key("ceph-client-cinder"))
    await harness.drive()
    assert await harness.names(DEPLOYMENT, VOLUME) == []


async def test_revert_ends_the_wait_and_its_requests(harness, monitor):
    await edit_backend(harness)
    await harness.drive()

    monitor.requests = 0
    await edit_backend(harness, None)
    assert (await restarts(harness), await held(harness), monitor.requests) == (0, None, 0)
