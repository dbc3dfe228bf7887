"""The patch that enforces volume types. tests/e2e/cinder/test_backends.py runs it in a real Cinder."""

from types import SimpleNamespace

import pytest

from moorage.cinder.scripts.patches import type_guards
from moorage.cinder.scripts.patches.type_guards import DEFAULT, REMOVED, RESERVED

POOLS = [SimpleNamespace(host=f"cinder@{name}#{name}", volume_backend_name=name) for name in ("fast", "slow")]
FAST = {"volume_backend_name": "fast"}


class Cinder:
    """Stands in for every module that the patch imports."""

    VolumeTypeNotFound = KeyError
    CONF = SimpleNamespace(default_volume_type="configured")
    get_admin_context = object

    def __init__(self):
        self.records = {RESERVED: [SimpleNamespace(key="cinder@fast")], DEFAULT: []}

    def driver_initiator_data_get(self, _context, _initiator, namespace):
        return self.records[namespace]

    def project_default_volume_type_get(self, _context, project):
        return project == "has-own"

    def volume_type_get(self, _context, id):
        return {"old": "old", "new": "new"}[id]


@pytest.fixture(autouse=True)
def cinder(monkeypatch):
    found = Cinder()
    monkeypatch.setattr(type_guards, "import_module", lambda _name: found)
    return found


def candidates(properties):
    pools = type_guards.filter_by_type(lambda _manager, backends, *_: backends, None, iter(POOLS), properties)
    return [pool.volume_backend_name for pool in pools]


@pytest.mark.parametrize(
    ("operation", "name", "specs", "expected"),
    [
        ("create_volume", "nvme", FAST, ["fast", "slow"]),
        ("create_volume", "both", {"capabilities:volume_backend_name": "<or> fast <or> slow"}, ["fast", "slow"]),
        ("create_volume", "plain", {}, ["slow"]),
        ("create_volume", "negated", {"volume_backend_name": "s!= slow"}, ["slow"]),
        ("create_volume", "__DEFAULT__", FAST, ["slow"]),
        ("create_volume", "configured", FAST, ["slow"]),
        ("create_volume", "nvme", FAST | {REMOVED: "true"}, []),
        ("retype_volume", "plain", {}, ["slow"]),
        ("migrate_volume", "plain", {}, ["slow"]),
        ("extend_volume", "plain", {}, ["fast", "slow"]),
        ("create_snapshot", "nvme", FAST | {REMOVED: "true"}, ["fast", "slow"]),
    ],
)
def test_pools_that_reach_the_other_filters(operation, name, specs, expected):
    properties = {"request_spec": {"operation": operation}, "volume_type": {"name": name, "extra_specs": specs}}

    assert candidates(properties) == expected


def test_list_of_pools_marks_the_reserved_ones():
    pools = type_guards.list_pools(lambda _: [{"name": pool.host, "capabilities": {}} for pool in POOLS], None)

    assert [pool["capabilities"] for pool in pools] == [{type_guards.IS_RESERVED: True}, {}]


def test_only_a_group_may_lack_a_volume_type():
    assert candidates({"request_spec": {}, "group_type": {}}) == ["fast", "slow"]
    assert candidates({"request_spec": {"operation": "create_group"}, "volume_type": {}}) == ["fast", "slow"]
    assert candidates({"request_spec": {"operation": "create_volume"}, "volume_type": {}}) == ["slow"]


@pytest.mark.parametrize(
    ("project", "recorded", "expected"),
    [
        ("a", [], "cinder's"),
        ("a", ["old", "new"], "new"),
        ("a", ["deleted"], "cinder's"),
        ("has-own", ["new"], "cinder's"),
    ],
)
def test_default_type(cinder, project, recorded, expected):
    cinder.records[DEFAULT] = [SimpleNamespace(id=number, value=id) for number, id in enumerate(recorded)]

    assert type_guards.find_default(lambda _: "cinder's", SimpleNamespace(project_id=project)) == expected
