"""The findings in the statuses. tests/e2e/cinder/test_findings.py compares them with real requests."""

import json
from datetime import UTC, datetime, timedelta

import pytest
from prometheus_client import REGISTRY
from tests.cinder.harness import BACKEND, CINDER, deployed, with_storage

from moorage.app.resources.status import explanation, state_of
from moorage.cinder.audit.volume import SETTLED_MIGRATIONS, SETTLED_STATES
from moorage.cinder.scripts.monitors import monitor_inventory
from moorage.cinder.workload import health
from moorage.cinder.workload.diagnosis import Diagnosis
from moorage.core.health import health_of
from moorage.openstack.kinds import DEPLOYMENT, POD

pytestmark = pytest.mark.slow
RBD, NFS = "cinder@rbd-a", "cinder@nfs-a"
WORKING = ("Working", "ChecksPass")


def ago(minutes):
    return (datetime.now(UTC) - timedelta(minutes=minutes)).isoformat()


def service(host, **fields):
    return {"binary": "cinder-volume", "host": host, "is_up": 1, **fields}


def volume(id, status, minutes):
    return {"id": id, "status": status, "pool": f"{RBD}#rbd-a", "updated_at": ago(minutes)}


class Database:
    """Stands in for the monitors. Each pool has 10 GiB."""

    def __init__(self):
        self.services = {host: service(host, started_at=ago(10)) for host in (RBD, NFS)}
        self.usage = {}
        self.unsettled = []
        self.specs = {}
        self.faults = {}

    async def diagnosis(self, _ctx, _pod, host):
        inventory = {
            "services": [item for item in self.services.values() if host in ("cinder", item["host"])],
            "usage": {pool: {"volumes": 1, "gib": gib} for pool, gib in self.usage.items()},
            "unsettled": self.unsettled if host == RBD else [],
            "types": [{"id": "t", "name": "__DEFAULT__", "extra_specs": self.specs}],
        }
        report = {"host": host, "totalBytes": 10 * 2**30, "freeBytes": 10 * 2**30, "inventory": inventory}
        return Diagnosis.model_validate_json(json.dumps(report | self.faults.get(host, {})))


@pytest.fixture
def database(monkeypatch):
    found = Database()
    monkeypatch.setattr(health, "_diagnosis", found.diagnosis)
    return found


@pytest.fixture
async def harness(tmp_path, database):
    async with deployed(tmp_path, with_storage) as opened:
        for name in ("cinder-scheduler", "cinder-volume-rbd-a", "cinder-volume-nfs-a"):
            await opened.add_pod(name, await opened.get(DEPLOYMENT, name), {"phase": "Running", "podIP": "127.0.0.1"})
        yield opened


async def verdict(harness):
    await harness.drive()
    found = health_of(await harness.get(CINDER, "cinder"))
    return found.verdict, found.reason


async def findings(harness, kind=CINDER, name="cinder"):
    return {item["id"]: item["message"] for item in (await harness.get(kind, name))["status"]["findings"]}


def test_script_selects_the_volumes_that_the_rules_judge():
    assert monitor_inventory.SETTLED_STATES == SETTLED_STATES
    assert monitor_inventory.SETTLED_MIGRATIONS == SETTLED_MIGRATIONS


async def test_unread_database_is_not_reported_as_clean(harness, database):
    del database.services[NFS]  # it has not registered yet
    assert (await verdict(harness), await findings(harness)) == (WORKING, {})

    database.faults["cinder"] = {"inventory": None}
    await harness.drive()
    assert "findings" not in (await harness.get(CINDER, "cinder"))["status"]


async def test_drain_is_shown_but_fails_nothing(harness, database):
    database.services[RBD] |= {"is_disabled": 1, "disabled_reason": "new \x1b[2J disks"}
    assert await verdict(harness) == WORKING
    reason, message = explanation(state_of(await harness.get(BACKEND, "rbd-a")))
    assert reason == "ServiceDisabled"
    assert "new \\u001b[2J disks" in message

    database.services[NFS]["is_frozen"] = 1
    assert await verdict(harness) == ("Unknown", "AllBackendsDisabled")
    assert state_of(await harness.get(CINDER, "cinder")).succeeds
    assert harness.writes == []


async def test_cinder_fails_when_no_enabled_backend_takes_a_volume(harness, database):
    database.services[NFS]["is_disabled"] = 1
    database.usage[f"{RBD}#rbd-a"] = 200
    assert await verdict(harness) == ("Failing", "NoCapacity")

    await harness.edit(BACKEND, "rbd-a", extraOptions={"max_over_subscription_ratio": "30"})
    assert await verdict(harness) == WORKING

    database.faults[RBD] = {"reason": "CephPoolFull"}
    assert await verdict(harness) == ("Failing", "VolumeServiceDown")


async def test_types_are_judged_only_if_all_pools_are_known(harness, database):
    database.specs["volume_backend_name"] = "other"
    assert await verdict(harness) == ("Failing", "NoUsableVolumeType")
    assert [*await findings(harness)] == ["type-backend-unknown"]

    database.services["other"] = service("node@other")
    assert (await verdict(harness), await findings(harness)) == (WORKING, {})


async def test_broken_volumes_are_counted_and_cause_no_outage(harness, database):
    labels = {"kind": "CinderBackend", "namespace": "openstack", "name": "rbd-a", "level": "broken"}
    labels["finding"] = "volume-error"
    database.unsettled = [volume(f"v{number}", "error_extending", 1) for number in range(30)]
    database.unsettled += [volume("interrupted", "retyping", 11), volume("running", "retyping", 9)]

    assert await verdict(harness) == WORKING
    found = await findings(harness, BACKEND, "rbd-a")
    assert found["volume-error"].endswith("and 20 more")
    assert "interrupted" in found["volume-move-stuck"]
    assert "running" not in found["volume-move-stuck"]
    assert REGISTRY.get_sample_value("moorage_cinder_findings", labels) == 30

    database.unsettled = []
    await harness.drive()
    assert REGISTRY.get_sample_value("moorage_cinder_findings", labels) is None


async def test_status_gives_no_command_that_needs_the_storage(harness, database):
    leftover = volume("leftover", "available", 11) | {"migration_status": "deleting"}
    database.unsettled = [leftover, volume("moving", "retyping", 11), volume("restored", "error_restoring", 1)]

    await harness.drive()

    found = (await harness.get(BACKEND, "rbd-a"))["status"]["findings"]
    assert [item["id"] for item in found] == ["volume-move-stuck", "volume-move-leftover", "volume-error"]
    assert not any("`openstack" in item["fix"] or "rbd " in item["fix"] for item in found)


async def test_stranded_hosts_are_named_even_without_backends(harness, database):
    database.usage = {"old@ceph#ceph": 1, f"{RBD}#rbd-a": 1}
    database.services = {"old": service("old@ceph", is_up=0)}
    for name in ("rbd-a", "nfs-a"):
        await harness.client.delete(POD, harness.key(f"cinder-volume-{name}"))
        await harness.client.delete(BACKEND, harness.key(name))

    assert await verdict(harness) == ("Unknown", "NoBackends")
    found = await findings(harness)
    assert [*found] == ["volumes-stranded"]
    assert all(host in found["volumes-stranded"] for host in ("old@ceph", RBD))
