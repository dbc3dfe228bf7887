"""The Jobs that look for stranded data, with stand-ins for the database and Ceph."""

import contextlib
import json
import sys
from types import SimpleNamespace

import pytest

from moorage.cinder.scripts.commands import check_empty, check_storage
from moorage.cinder.scripts.monitors import stored_data
from moorage.cinder.scripts.monitors.faults import Fault
from moorage.openstack.trial.results import Outcome, Results

OLD, NEW = (f"{digit * 8}-0000-0000-0000-{digit * 12}" for digit in "12")
HELD = Results(Outcome.STRANDS_DATA, Outcome.PASSED).exit_code
HOST = "cinder@a"
CEPH_DRIVER = "cinder.backup.drivers.ceph.CephBackupDriver"


class Missing(Exception):
    pass


class Cloud:
    """A cluster's FSID is the name of its monitor, without any digits. The monitor `down` does not respond."""

    def __init__(self):
        self.records = []
        self.pools = {}

    def read_records(self, _owner):
        if self.records is None:
            raise Fault("DatabaseUnavailable", "the database cannot be read")
        return self.records

    @contextlib.contextmanager
    def connected(self, settings):
        if settings.directory == "down":
            raise Fault("CephMonitorsUnreachable", "no response")

        fsid = settings.directory.rstrip("12")

        def open_pool(name):
            assert name, "librados needs a name"
            if (fsid, name) not in self.pools or name == getattr(settings, "forbidden", None):
                raise Missing
            return contextlib.nullcontext(self.pools[fsid, name])

        yield SimpleNamespace(get_fsid=lambda: fsid, open_ioctx=open_pool)


@pytest.fixture
def cloud(monkeypatch):
    found = Cloud()
    monkeypatch.setattr(stored_data, "read_records", found.read_records)
    monkeypatch.setattr(check_storage, "connected", found.connected)
    monkeypatch.setattr(check_storage.monitor_ceph, "check_writable", lambda *_: None)
    monkeypatch.setattr(check_storage.monitor_nfs, "check_nfs", lambda _: None)

    errors = {"ObjectNotFound": Missing, "PermissionError": Missing}
    monkeypatch.setitem(sys.modules, "rados", SimpleNamespace(**errors))
    monkeypatch.setitem(sys.modules, "rbd", SimpleNamespace(RBD=lambda: SimpleNamespace(list=list), **errors))
    return found


def check(running, new, owner=HOST, **more):
    running, new = (dict(zip(("directory", "pool"), place.split("/"), strict=True)) for place in (running, new))
    return check_storage.main("spec.rbd", new | more, {**running, "owner": owner})


@pytest.mark.parametrize(
    ("running", "new", "images", "expected"),
    [
        pytest.param("a1/p", "a2/p", {"a/p": [OLD]}, 0, id="new-monitors"),
        pytest.param("a1/p", "a2/p", {}, 0, id="new-monitors-without-images"),
        pytest.param("down/p", "a2/p", {"a/p": [OLD]}, 0, id="old-monitors-gone"),
        pytest.param("a/p", "a/q", {"a/p": [OLD]}, HELD, id="other-pool"),
        pytest.param("a/p", "a/q", {}, HELD, id="other-pool-without-images"),
        pytest.param("a/p", "b/p", {"a/p": [OLD]}, HELD, id="other-cluster"),
        pytest.param("a/p", "b/p", {"a/p": [OLD], "b/p": [OLD]}, HELD, id="copy"),
        pytest.param("down/p", "b/p", {"b/p": ["3" * 36, OLD.replace("1", "3")]}, HELD, id="outage"),
        pytest.param("down/p", "down/q", {}, HELD, id="typo-during-an-outage"),
        pytest.param("a/q", "a/p", {"a/p": [OLD], "a/q": [NEW]}, 0, id="revert"),
    ],
)
def test_pool_with_volumes(cloud, running, new, images, expected):
    cloud.records = [{"id": OLD}, {"id": NEW}]
    cloud.pools = {tuple(place.split("/")): [f"volume-{id}" for id in ids] for place, ids in images.items()}

    assert check(running, new) == expected


def test_empty_backend_follows_the_usual_rules(cloud):
    assert check("a/p", "b/q") == 0
    assert check("down/p", "down/q") == Results(Outcome.UNREACHABLE, Outcome.UNREACHABLE).exit_code


@pytest.mark.parametrize(("running", "names_volumes"), [("a/p", False), ("down/q", True)])
def test_typo_is_reported_as_such(cloud, capsys, running, names_volumes):
    cloud.records = [{"id": OLD}]

    assert check(running, "down/p") == (
        HELD if names_volumes else Results(Outcome.UNREACHABLE, Outcome.PASSED).exit_code
    )
    message = capsys.readouterr().err
    assert ("no response" in message, "1 volume " in message) == (True, names_volumes)


def test_storages_that_stop_responding_are_not_the_same():
    assert not stored_data.keeps_data(stored_data.Survey(), stored_data.Survey())


def test_settings_that_pass_do_not_wait_for_the_running_ones(cloud, monkeypatch):
    tested = []
    monkeypatch.setattr(check_storage, "check_pool", lambda settings: tested.append(settings.pool))

    assert (check("down/p", "a/q"), tested) == (0, ["q"])


def test_unknown_number_holds_edits_and_deletions(cloud):
    cloud.records = None
    assert (check("a/p", "a/q"), check_empty.main(HOST)) == (HELD, 1)


@pytest.mark.parametrize(("records", "expected"), [([], 0), ([{"id": OLD}], 1)])
def test_only_an_empty_backend_may_be_deleted(cloud, records, expected):
    cloud.records = records
    assert check_empty.main(HOST) == expected


@pytest.mark.parametrize(("shares", "expected"), [(["s:/running"], HELD), (["s:/running", "s:/new"], 0)])
def test_export_changes_only_back_to_stranded_volumes(cloud, shares, expected):
    cloud.records = [{"id": share, "provider_location": share} for share in shares]
    running, new = ({"share": f"s:/{name}", "directory": name} for name in ("running", "new"))

    assert check_storage.main("spec.nfs", new, {**running, "owner": HOST}) == expected


@pytest.mark.parametrize("metadata", [None, json.dumps({"base": "image"})], ids=["own-image", "recorded-image"])
@pytest.mark.parametrize(
    ("running", "new", "forbidden", "expected"),
    [
        pytest.param("a/p", "a/q", None, 0, id="old-pool-stays-readable"),
        pytest.param("a/p", "a/q", "p", HELD, id="old-pool-is-forbidden"),
        pytest.param("a/p", "b/p", None, HELD, id="other-cluster"),
        pytest.param("b/p", "a/p", None, 0, id="revert"),
    ],
)
def test_pool_with_backups(cloud, running, new, forbidden, expected, metadata):
    backup = {"id": NEW, "volume_id": OLD, "container": "p", "service": CEPH_DRIVER, "service_metadata": metadata}
    on_nfs = {**backup, "id": OLD, "service": "nfs", "service_metadata": "prefix"}
    cloud.records = [backup, on_nfs, {**backup, "id": "failed", "container": None}, {**on_nfs, "service": None}]
    cloud.pools = {("a", "p"): ["image" if metadata else f"volume-{OLD}.backup.{NEW}"]}

    assert check(running, new, stored_data.BACKUPS, forbidden=forbidden) == expected


@pytest.mark.parametrize(("stored_on", "expected"), [("running", HELD), ("new", 0)])
def test_export_with_backups(cloud, tmp_path, stored_on, expected):
    cloud.records = [{"id": OLD, "container": "folder", "service_metadata": "prefix"}]
    (tmp_path / stored_on / "folder").mkdir(parents=True)
    (tmp_path / stored_on / "folder/prefix_metadata").touch()
    running, new = ({"share": f"s:/{name}", "directory": str(tmp_path / name)} for name in ("running", "new"))

    assert check_storage.main("spec.nfs", new, {**running, "owner": stored_data.BACKUPS}) == expected
