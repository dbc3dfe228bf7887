"""The audit's placement agrees with the filters in Cinder's image."""

import asyncio
import json
import random
from datetime import UTC, datetime

import pytest
from tests.e2e.cinder.image_python import python

from moorage.app.machine.run import IMAGES
from moorage.cinder.audit.placement import Request, causes, place
from moorage.cinder.audit.snapshot import Pool, Snapshot, VolumeType
from moorage.node.images.store import ImageStore, default_cache

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(1200)]

FILTER = """
import json, logging
from cinder import objects
objects.register_all()
from cinder.scheduler import host_manager
from cinder.scheduler.filters.capabilities_filter import CapabilitiesFilter
from cinder.scheduler.filters.capacity_filter import CapacityFilter
logging.disable()

def passes(capabilities, specs, size):
    pool = host_manager.PoolState("host@a", None, capabilities, "a")
    pool.update_from_volume_capability({**capabilities, "timestamp": None})
    request = {"size": size, "volume_type": {"extra_specs": specs}, "resource_type": {"extra_specs": specs}}
    try:
        return all(kind().backend_passes(pool, request) for kind in (CapabilitiesFilter, CapacityFilter))
    except (TypeError, IndexError, ZeroDivisionError):  # the volume goes to error
        return False

print(json.dumps([passes(*case) for case in json.load(open("/mnt/cases"))]))
"""
CAPABILITIES = {
    "total_capacity_gb": [10, 19.37, 100, 100, "unknown"],
    "free_capacity_gb": [0.5, 4, 10, "infinite"],
    "allocated_capacity_gb": [0, 5, 190],
    "provisioned_capacity_gb": [0, 9.5, 195],
    "reserved_percentage": [0, 0, 15, 100],
    "thin_provisioning_support": [True, True, False],
    "max_over_subscription_ratio": ["20.0", 1, 0.5, "auto", None],
    "tier": ["gold", "5", 5, True, None, ["gold", "silver"], {"name": "gold"}],
}
KEYS = ["tier", "tier", "capabilities:tier", "capabilities:tier:name", "site:tier", "provisioning:type"]
OPERATORS = ["", "", "=", "==", "!=", ">=", "<=", "s==", "s!=", "s<", "s>=", "<in>", "<is>", "<or>", "<or> x <or>", ">"]
OPERANDS = ["gold", "old", "5", "4.5", "True", "no", ""]


def example(source):
    capabilities = {key: source.choice(values) for key, values in CAPABILITIES.items() if source.random() < 0.9}
    key = source.choice(KEYS)
    value = "thick" if key == "provisioning:type" else f"{source.choice(OPERATORS)} {source.choice(OPERANDS)}".strip()
    return {"free_capacity_gb": 1, "total_capacity_gb": 50} | capabilities, {key: value}, source.choice([1, 5, 10, 200])


def fits(capabilities, specs, size):
    snapshot = Snapshot(datetime.now(UTC), pools=[Pool("host@a#a", capabilities)])
    return not causes(place(snapshot, Request(VolumeType("", "", specs), size)))


def test_placement_matches_the_scheduler(tmp_path):
    root = asyncio.run(ImageStore(IMAGES, default_cache(), print).prepare("moorage/cinder")).root
    source = random.Random(1)
    cases = [example(source) for _ in range(20_000)]
    (tmp_path / "cases").write_text(json.dumps(cases))

    done = python(root, tmp_path, "-c", FILTER)
    assert done.returncode == 0, done.stderr
    expected = json.loads(done.stdout)

    assert 2000 < sum(expected) < 18_000
    assert [(case, passes) for case, passes in zip(cases, expected, strict=True) if fits(*case) != passes][:5] == []
