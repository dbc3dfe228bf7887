"""A page of a pool's images costs only its own images. tests/e2e/large/test_cinder.py lists a real pool."""

import json
import sys
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from moorage.cinder.audit.storage import list_entries
from moorage.cinder.scripts.patches import report_facts
from moorage.cinder.scripts.patches.report_facts import GIB
from moorage.core.remote_errors import RemoteError


class RbdError(Exception):
    pass


class Pool:
    """The driver and the modules of Cinder that the patch uses. `images` has each image's watchers."""

    rbd = SimpleNamespace(Error=RbdError)

    def __init__(self):
        self.images = {}
        self.half_removed = set()
        self.opened = []

    def RBDProxy(self):
        return SimpleNamespace(list2=lambda _ioctx: [{"name": name, "id": f"id-{name}"} for name in self.images])

    def open(self, _driver, name, **_options):
        self.opened.append(name)
        if name in self.half_removed:
            raise RbdError
        return nullcontext(SimpleNamespace(size=lambda: GIB, watchers_list=lambda: self.images[name], list_snaps=list))

    def page(self, after=None, limit=10, volume_ids=()):
        volumes = [SimpleNamespace(id=id, encryption_key_id=None) for id in volume_ids]
        entries = report_facts.list_images(None, self, volumes, after, limit, 0, ["reference"], ["asc"])
        return {entry["reference"]["source-name"]: entry for entry in entries}


def paginate(entries, marker, limit, *_order):
    return [entry for entry in entries if entry["reference"]["source-name"] > (marker or "")][:limit]


@pytest.fixture
def pool(monkeypatch):
    pool = Pool()
    client = nullcontext(SimpleNamespace(cluster=None, ioctx=None))
    driver = SimpleNamespace(RADOSClient=lambda _driver: client, RBDVolumeProxy=pool.open)
    utilities = SimpleNamespace(paginate_entries_list=paginate, extract_id_from_volume_name=lambda name: name)

    monkeypatch.setitem(sys.modules, "cinder.volume.drivers.rbd", driver)
    monkeypatch.setitem(sys.modules, "cinder.volume.volume_utils", utilities)
    monkeypatch.setattr(report_facts, "can_open", lambda _ioctx, name: name not in pool.half_removed)
    return pool


def test_only_the_images_of_the_page_are_opened(pool):
    pool.images = {f"{number:04}": [] for number in range(5000)}

    assert list(pool.page(after="0499", limit=3)) == pool.opened == ["0500", "0501", "0502"]


def test_only_an_unused_whole_image_is_safe_to_manage(pool):
    pool.images = {"free": [], "managed": [], "open": ["client"], "parent.deleted": [], "removed": []}
    pool.half_removed = {"removed"}

    page = pool.page(volume_ids=["managed"])

    assert page.keys() == pool.images.keys()
    assert [name for name, entry in page.items() if entry["safe_to_manage"]] == ["free"]
    assert page["managed"]["cinder_id"] == "managed"
    assert page["removed"]["extra_info"] == {"trash_id": "id-removed"}


def test_audit_continues_with_smaller_pages_after_a_timeout(pool):
    pool.images = {f"{number:04}": [] for number in range(620)}

    def get(path, query):
        after = json.loads(query["marker"])["source-name"] if "marker" in query else None
        if after and int(query["limit"]) > 100:
            raise RemoteError(f"GET {path}", "Cinder answered 500", 500)
        return {"manageable-volumes": list(pool.page(after, int(query["limit"])).values())}

    snapshot = SimpleNamespace(is_run_by_moorage=True, is_cluster=lambda _backend: False)
    collector = SimpleNamespace(api=SimpleNamespace(get=get), snapshot=snapshot)

    assert list_entries(collector, "cinder@rbd").keys() == pool.images.keys()
