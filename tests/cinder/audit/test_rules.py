"""The rules of the audit. Each case changes one thing in a healthy Cinder."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from moorage.cinder.audit import backup_checks, image_checks
from moorage.cinder.audit.checks import find_faults
from moorage.cinder.audit.findings import KINDS, Action
from moorage.cinder.audit.placement import Request, causes, place
from moorage.cinder.audit.private_backends import public_types
from moorage.cinder.audit.snapshot import STARTED_AT, Pool, Service, Snapshot, Usage, VolumeType
from moorage.cinder.audit.volume import Volume
from moorage.cinder.scripts.patches import report_backups, report_facts, size_guards
from moorage.cinder.scripts.patches.type_guards import IS_RESERVED, REMOVED

NOW = datetime.now(UTC)
POOL = "cinder@a#a"
SCHEDULER = Service("cinder-scheduler", "cinder", is_up=True)
SERVICE = Service("cinder-volume", "cinder@a", is_up=True, zone="nova")
CAPABILITIES = {
    "volume_backend_name": "a",
    "total_capacity_gb": 10,
    "free_capacity_gb": 10,
    "allocated_capacity_gb": 1,
    "thin_provisioning_support": True,
    "max_over_subscription_ratio": "20.0",
    "multiattach": True,
}


def cinder(specs=None, pool=None, service=None, gib=1, **parts):
    running = SERVICE._replace(**service or {})
    healthy = {
        "services": [SCHEDULER, running],
        "pools": [Pool(POOL, CAPABILITIES | (pool or {}))] if running.is_schedulable else [],
        "types": [VolumeType("t", "fast", {"volume_backend_name": "a"} | (specs or {}))],
        "usage": {POOL: Usage(1, gib)},
    }
    return Snapshot(NOW, **healthy | parts)


def with_volume(status, minutes, migration="", on=POOL, **more):
    return cinder(unsettled=[Volume("v", status, on, NOW - timedelta(minutes=minutes), migration)], **more)


RESTARTED = {"started_at": NOW - timedelta(minutes=1)}
MEMBERS = [SERVICE._replace(host=f"node{up}@a", cluster="cinder@a", is_up=up) for up in (True, False)]
CASES = {
    "healthy": (cinder(), ""),
    "mistyped backend": (cinder({"volume_backend_name": "b"}), "type-backend-unknown"),
    "unknown spec": (cinder({"tier": "gold"}), "type-spec-unmatched"),
    "scoped spec": (cinder({"site:tier": "gold", "multiattach": "<is> True"}), ""),
    "boolean as text": (cinder({"multiattach": "True"}), "type-spec-unmatched"),
    "other zone": (cinder({"RESKEY:availability_zones": "east, west"}), "type-spec-unmatched"),
    "lagging allocation": (cinder(gib=200), "pool-oversubscribed type-without-capacity"),
    "reported provisioning": (cinder(gib=200, pool={"provisioned_capacity_gb": 3}), ""),
    "little room": (cinder(gib=190), "pool-nearly-full"),
    "full": (cinder(pool={"free_capacity_gb": 0}), "pool-full type-without-capacity"),
    "thick type": (cinder({"provisioning:type": "thick"}, gib=10), "type-without-capacity"),
    "infinite": (cinder(gib=999, pool={"free_capacity_gb": "infinite"}), ""),
    "storage down": (cinder(pool={"backend_state": "down"}), "storage-unreachable type-backend-unavailable"),
    "driver not started": (cinder(pools=[]), "storage-unreachable type-backend-unavailable"),
    "disabled": (cinder(service={"is_disabled": True}), "type-backend-unavailable service-disabled"),
    "disabled under another name": (
        cinder({"volume_backend_name": "ssd"}, service={"is_disabled": True, "backend_name": "ssd"}),
        "type-backend-unavailable service-disabled",
    ),
    "mistyped beside a disabled one": (
        cinder({"volume_backend_name": "b"}, service={"is_disabled": True}),
        "type-backend-unknown service-disabled",
    ),
    "down under another name": (
        cinder({"volume_backend_name": "ssd"}, service={"is_up": False}, usage={POOL: Usage(1, 1, {"t"})}),
        "service-down type-backend-unavailable",
    ),
    "frozen": (cinder(service={"is_frozen": True}), "type-backend-unavailable service-frozen"),
    "retired": (cinder(service={"is_up": False, "is_disabled": True}, usage={}, types=[]), "service-dead"),
    "retired with volumes": (cinder(service={"is_up": False, "is_disabled": True}, types=[]), "service-down"),
    "cluster with a dead member": (cinder(services=[SCHEDULER, *MEMBERS]), "service-dead"),
    "no scheduler": (cinder(services=[SERVICE], pools=None), "scheduler-down"),
    "no default type": (cinder(lacks_default_type=True), "default-type-missing"),
    "stranded": (cinder(usage={"rbd:volumes@a#a": Usage(2, 5)}), "volumes-stranded"),
    "services not seen": (cinder({"tier": "x"}, services=None, usage={"old@a#a": Usage(2, 5)}), ""),
    "running": (with_volume("extending", 5), ""),
    "stuck": (with_volume("extending", 61), "volume-stuck"),
    "interrupted move": (with_volume("retyping", 5, service=RESTARTED), "volume-move-stuck"),
    "half reset move": (with_volume("available", 61, "migrating"), "volume-move-stuck"),
    "backup across a restart": (with_volume("backing-up", 5, service=RESTARTED), ""),
    "failed move": (with_volume("in-use", 1, "error"), "volume-move-failed"),
    "shelved": (with_volume("reserved", 61), "volume-reserved"),
    "transfer": (with_volume("awaiting-transfer", 61), ""),
    "error": (with_volume("error_extending", 0), "volume-error"),
    "refused": (with_volume("error", 0, on=""), "volume-not-placed"),
}


@pytest.mark.parametrize(("snapshot", "expected"), CASES.values(), ids=CASES)
def test_findings(snapshot, expected):
    assert [finding.id for finding in find_faults(snapshot)] == expected.split()


@pytest.mark.parametrize(("size", "expected"), [(50, []), (51, ["pool-oversubscribed"]), (201, ["too-large"])])
def test_the_closest_pool_gives_the_cause(size, expected):
    snapshot = cinder(gib=150)
    snapshot.pools.append(Pool("cinder@b#b", CAPABILITIES | {"volume_backend_name": "b"}))

    assert [*causes(place(snapshot, Request(snapshot.types[0], size)))] == expected


NAMES_A = {"volume_backend_name": "a"}
PRIVATE = VolumeType("p", "nvme", NAMES_A, is_public=False)
PUBLIC = VolumeType("s", "standard", NAMES_A)
STOCK = VolumeType("d", "__DEFAULT__", {})
CLOSED = PRIVATE._replace(extra_specs=NAMES_A | {REMOVED: "true"})
RESERVED = {IS_RESERVED: True, STARTED_AT: ""}


@pytest.mark.parametrize(
    ("types", "pool", "expected"),
    [
        ([PRIVATE, STOCK], {}, ["type __DEFAULT__"]),
        ([PRIVATE, STOCK._replace(extra_specs={"volume_backend_name": "b"})], {}, []),
        ([PRIVATE, PUBLIC, STOCK], {}, []),
        ([CLOSED, STOCK], {}, []),
        ([PRIVATE, PUBLIC, STOCK], RESERVED, ["type standard"]),
    ],
)
def test_public_types_on_private_backends(types, pool, expected):
    assert [finding.object for finding in public_types(cinder(pool=pool, types=types))] == expected


@pytest.mark.parametrize("volume_type", [STOCK, CLOSED])
def test_closed_type_or_backend_is_a_cause_but_no_fault(volume_type):
    snapshot = cinder(pool=RESERVED, types=[volume_type])

    assert [*causes(place(snapshot, Request(volume_type)))] == ["closed"]
    assert find_faults(snapshot) == []


def test_the_reference_lists_every_finding_and_repair():
    page = (Path(__file__).parents[3] / "docs/reference/cinder-audit.md").read_text()

    assert [id for id, kind in KINDS.items() if f"| `{id}` | {kind.severity} |" not in page] == []
    assert [action for action in Action if f"`{action}`" not in page] == []


def test_the_audit_agrees_with_the_scripts():
    assert (image_checks.MAX_HEADER, STARTED_AT) == (size_guards.MAX_HEADER, report_facts.STARTED_AT)
    assert backup_checks.HOST == report_backups.HOST
