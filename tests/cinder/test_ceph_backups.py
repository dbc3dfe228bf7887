"""The decisions about backups on Ceph. tests/e2e/cinder/test_guards.py runs them in a real Cinder."""

import contextlib
import datetime
import json
import time
from dataclasses import dataclass, field
from types import SimpleNamespace
from unittest import mock

import pytest
from tests.cinder.backup_records import START, Refused, install

from moorage.cinder.scripts.patches import ceph_backups
from moorage.cinder.scripts.patches.backup_refusals import Refusal
from moorage.cinder.scripts.patches.ceph_backups import DAY, Pool

SHARED = "volume-v.backup.base"


class CephError(Exception):
    pass


class NotFound(CephError):
    pass


def own(id):
    return f"volume-v.backup.{id}"


@dataclass
class Image:
    snapshots: list = field(default_factory=list)
    """Each is named by the ID of its backup."""
    data: dict = field(default_factory=dict)
    """By snapshot, and under None the current data."""
    changes: tuple = ()
    selected: str | None = None
    rolled_back_to: str | None = None

    def close(self):
        self.selected = None

    def size(self):
        return 1

    def set_snap(self, name):
        self.selected = name

    def read(self, offset, count):
        return self.data[self.selected][offset : offset + count]

    def create_snap(self, name):
        self.snapshots.append(name)

    def remove_snap(self, name):
        self.snapshots.remove(name)

    def diff_iterate(self, offset, _length, _snapshot, report, whole_object):
        for change in self.changes:
            if change >= offset and whole_object:
                report(change, 1, True)

    def rollback_to_snap(self, name):
        self.rolled_back_to = name


class Ioctx(dict):
    """A pool's images by name."""

    def __init__(self):
        super().__init__()
        self.written_at = {}
        """Of each RADOS object, in seconds after START."""
        self.opened_for_writing = set()

    def stat(self, name):
        if name not in self.written_at:
            raise NotFound
        return 0, time.localtime(START.timestamp() + self.written_at[name])


def open_image(ioctx, name, read_only=False):
    """An image whose removal was interrupted is None."""
    if not ioctx.get(name):
        raise NotFound
    if not read_only:
        ioctx.opened_for_writing.add(name)
    return ioctx[name]


RBD = {
    "Image": open_image,
    "RBD": lambda: SimpleNamespace(list=list, remove=lambda ioctx, name: ioctx.pop(name, None)),
    "ImageNotFound": NotFound,
    "Error": CephError,
}


class Driver:
    context = None
    rbd = SimpleNamespace(**RBD)
    rados = SimpleNamespace(ObjectNotFound=NotFound)

    def __init__(self):
        self._ceph_backup_pool = "backups"
        self.pools = {"backups": Ioctx(), "other": Ioctx()}

    @contextlib.contextmanager
    def connect(self, pool):
        if pool not in self.pools:
            raise NotFound
        yield SimpleNamespace(ioctx=self.pools[pool])

    def get_backup_snaps(self, image):
        return [{"backup_id": name, "name": name} for name in image.snapshots]

    def _get_backup_snap_name(self, image, _name, backup_id):
        return backup_id if backup_id in image.snapshots else None

    def _get_new_snap_name(self, backup_id):
        return backup_id


@pytest.fixture(autouse=True)
def database(monkeypatch):
    return install(
        monkeypatch,
        rbd=RBD,
        cinder__volume__drivers__rbd={"RADOSClient": Driver.connect},
        oslo_config__cfg={"CONF": SimpleNamespace(backup_ceph_pool="backups")},
    )


@pytest.fixture
def driver():
    return Driver()


@pytest.fixture
def images(driver):
    return driver.pools["backups"]


@pytest.fixture
def pool(driver, images):
    return Pool(driver, images)


def in_image(name):
    return {"service_metadata": json.dumps({"base": name})}


OF_SNAPSHOT = {"snapshot_id": "snapshot"}
PLACES = {
    "recorded snapshot": (in_image(own("full")), {own("full"): ["b"]}, True),
    "recorded image without the snapshot": (in_image(own("full")), {own("full"): ["full"], own("b"): []}, False),
    "no recorded image": (in_image(own("full")), {}, False),
    "own image": ({}, {own("b"): []}, True),
    "snapshot in the shared image": ({}, {SHARED: ["b"]}, True),
    "shared image of another backup": ({}, {SHARED: ["other"]}, False),
    "shared image": (OF_SNAPSHOT, {SHARED: []}, True),
    "no shared image": (OF_SNAPSHOT, {}, False),
}
"""The fields of backup `b`, the snapshots of each image, and whether the backup has its data."""


@pytest.mark.parametrize(("fields", "stored", "has_data"), PLACES.values(), ids=PLACES)
def test_only_a_backup_with_its_data_is_restored(database, driver, images, monkeypatch, fields, stored, has_data):
    images |= {name: Image(snapshots) for name, snapshots in stored.items()}
    steps = mock.Mock()
    monkeypatch.setattr(ceph_backups, "check_restore", steps.check)

    with contextlib.nullcontext() if has_data else pytest.raises(Refused, match="is gone"):
        ceph_backups.restore_after_check(steps.restore, driver, database.add("b", **fields), "destination", None)

    assert [name for name, *_ in steps.mock_calls] == (["check", "restore"] if has_data else [])
    assert database.messages == ([] if has_data else [("destination", Refusal.DATA_MISSING)])
    assert not images.opened_for_writing


REPLACEMENTS = {
    "by a later backup": ({}, True),
    "by a deleted one": ({"deleted": True}, True),
    "almost a day after its start": ({"created": DAY + 99}, True),
    "a day after its start": ({"created": DAY + 100}, False),
    "two days before its start": ({"started": 3 * DAY}, False),
    "image as old as the backup": ({"created": 50}, False),
    "image of unknown age": ({"created": None}, False),
    "backup without metadata": ({"finished": None}, False),
    "other backup is not later": ({"started": 0}, False),
    "other backup has its own image": (in_image(own("later")), False),
    "other backup is of the volume": ({"snapshot_id": None}, False),
}


def add_two_backups(database, images, *, finished=50, started=100, created=110, **fields):
    """The first one has finished, and the shared image was created after the second had started."""
    images[SHARED] = Image()
    times = {"backup.first.meta": finished, f"rbd_id.{SHARED}": created}
    images.written_at = {name: seconds for name, seconds in times.items() if seconds is not None}

    created_at = START + datetime.timedelta(seconds=started)
    return database.add("first", **OF_SNAPSHOT), database.add("later", created_at=created_at, **OF_SNAPSHOT | fields)


@pytest.mark.parametrize(("changes", "is_replaced"), REPLACEMENTS.values(), ids=REPLACEMENTS)
def test_shared_image_that_a_later_backup_created_is_not_restored(database, images, pool, changes, is_replaced):
    first, _ = add_two_backups(database, images, **changes)

    assert bool(pool.missing_data(first)) == is_replaced


OTHER_USERS = {
    "available": ({}, False, True),
    "restoring": ({"status": "restoring"}, False, True),
    "failed": ({"status": "error"}, False, False),
    "failed after it had finished": ({"status": "error"}, True, True),
    "deleted": ({"deleted": True}, True, False),
    "with its own image": (in_image(own("other")), True, False),
    "of the volume": ({"snapshot_id": None}, True, False),
}
"""The fields of another backup, whether it has its metadata, and whether it needs the shared image."""


@pytest.mark.parametrize(("fields", "has_metadata", "is_needed"), OTHER_USERS.values(), ids=OTHER_USERS)
def test_shared_image_stays_while_another_backup_needs_it(database, images, pool, fields, has_metadata, is_needed):
    other = database.add("other", **OF_SNAPSHOT | fields)
    if has_metadata:
        images.written_at["backup.other.meta"] = 0

    assert (SHARED in pool.images_to_delete_from(database.add("b", **OF_SNAPSHOT))) != is_needed
    assert pool.has_metadata(other) == has_metadata


def test_shared_image_goes_only_with_the_backup_that_replaced_it(database, images, pool):
    first, later = add_two_backups(database, images)

    assert [SHARED in pool.images_to_delete_from(backup) for backup in (first, later)] == [False, True]


def deleted_from(driver, backup, base_name=None):
    names = []
    ceph_backups.delete_own_data(lambda _driver, _backup, name: names.append(name), driver, backup, base_name)
    return names


def test_deletion_touches_only_images_with_the_backups_data(database, driver, images):
    images |= {own("parent"): Image(["parent", "failed"]), SHARED: Image(), "volume-w.backup.x": Image(["failed"])}

    assert deleted_from(driver, database.add("failed")) == [own("failed"), own("parent")]
    assert deleted_from(driver, database.add("parent", **in_image(own("parent")))) == [own("parent")]
    assert deleted_from(driver, database.add("named"), "given") == ["given"]


def test_interrupted_deletion_finishes(database, driver, images):
    images[own("b")] = None

    ceph_backups.delete_own_data(mock.Mock(side_effect=NotFound), driver, database.add("b", **in_image(own("b"))))

    assert not images


def test_deletion_fails_if_ceph_misses_an_image_that_still_opens(database, driver, images):
    images[own("b")] = Image(["b"])

    with pytest.raises(Refused, match="did not remove"):
        ceph_backups.delete_own_data(mock.Mock(side_effect=NotFound), driver, database.add("b", **in_image(own("b"))))


@pytest.mark.parametrize(
    ("fields", "name"), [(in_image(own("full")), own("full")), ({}, own("b")), (OF_SNAPSHOT, SHARED)]
)
def test_first_bytes_are_those_of_the_backups_snapshot(database, images, pool, fields, name):
    images[SHARED] = Image(data={None: b"another backup"})
    images[name] = Image(["b"], {"b": b"header", None: b"later"})

    assert pool.first_bytes(database.add("b", **fields), 4) == b"head"
    assert not images.opened_for_writing


LOCATIONS = {
    "in its own pool": ("other", ["other"], ""),
    "in both pools": ("other", ["other", "backups"], ""),
    "in the target's pool": ("other", ["backups"], "its data is in pool backups"),
    "in a renamed pool": ("former", ["backups"], "its data is in pool backups"),
    "in a deleted pool": ("former", [], "does not exist"),
    "nowhere": ("other", [], "is gone"),
}


@pytest.mark.parametrize(("container", "pools", "ending"), LOCATIONS.values(), ids=LOCATIONS)
def test_data_in_another_pool_is_not_called_gone(database, driver, container, pools, ending):
    for name in pools:
        driver.pools[name][own("b")] = Image()

    missing = ceph_backups.missing_in_own_pool(driver, database.add("b", container=container))

    assert missing.endswith(ending) if ending else not missing


def test_deleted_target_pool_is_named(database, driver):
    del driver.pools["backups"]

    assert "does not exist" in ceph_backups.missing_in_own_pool(driver, database.add("b"))


@pytest.mark.parametrize(("container", "expected"), [("other", "other"), (None, "backups")])
def test_restore_reads_the_backups_own_pool(database, driver, container, expected):
    pools = []

    backup = database.add("b", container=container)
    ceph_backups.restore_from_own_pool(lambda *_: pools.append(driver._ceph_backup_pool), driver, backup)

    assert pools == [expected]


def test_backup_of_a_snapshot_gets_its_own_image(database, driver, images):
    backup = database.add("b", **OF_SNAPSHOT)

    def copy(_driver, copied):
        assert (copied.snapshot_id, copied.saves) == (None, 1)
        images[ceph_backups.recorded_image(copied)] = Image()

    ceph_backups.back_up_to_own_image(copy, driver, backup)

    assert (images, backup.snapshot_id) == ({own("b"): Image(["b"])}, "snapshot")
    assert images.opened_for_writing == {own("b")}


def test_backup_of_a_file_is_left_to_the_driver(database, driver):
    backup, copy = database.add("b"), mock.Mock()

    ceph_backups.back_up_to_own_image(copy, driver, backup)

    copy.assert_called_once_with(driver, backup)
    assert backup.service_metadata is None


def start_incremental(database, driver, *, source_snapshots=("parent",), parent_pool="backups"):
    backup = database.add("b", parent=database.add("parent", container=parent_pool))
    source = Image(list(source_snapshots))
    return ceph_backups.start_from_parent(lambda *_: ("parent", False), driver, backup, own("parent"), 1, source, "v")


@pytest.mark.parametrize(("changes", "rolled_back_to"), [((), None), ((0,), "parent")])
def test_incremental_backup_starts_from_exactly_its_parent(database, driver, images, changes, rolled_back_to):
    images[own("parent")] = Image(["parent"], changes=changes)

    assert start_incremental(database, driver) == ("parent", False)
    assert images[own("parent")].rolled_back_to == rolled_back_to


UNUSABLE_PARENTS = {
    "has moved": ({"source_snapshots": ()}, ["parent"]),
    "another pool": ({"parent_pool": "other"}, ["parent"]),
    "is gone": ({}, []),
}


@pytest.mark.parametrize("reason", UNUSABLE_PARENTS)
def test_incremental_backup_refuses_an_unusable_parent(database, driver, images, reason):
    arguments, snapshots = UNUSABLE_PARENTS[reason]
    images[own("parent")] = Image(snapshots)

    with pytest.raises(Refused, match=reason):
        start_incremental(database, driver, **arguments)


def test_backups_of_one_volume_take_a_lock_that_all_workers_share(database, driver, monkeypatch):
    lock = mock.MagicMock()
    install(monkeypatch, oslo_concurrency__lockutils={"lock": lock})

    assert ceph_backups.back_up_in_turn(lambda *_: "updates", driver, database.add("b")) == "updates"
    lock.assert_called_once_with("moorage-backup-v", external=True)


def test_backup_frees_the_snapshots_of_deleted_backups(database, driver):
    database.add("kept")
    database.add("deleted", deleted=True)
    volume_file = SimpleNamespace(rbd_image=Image(["kept", "deleted", "b"]))

    assert ceph_backups.back_up_and_free(lambda *_: "updates", driver, database.add("b"), volume_file) == "updates"
    assert volume_file.rbd_image.snapshots == ["kept", "b"]


def test_backup_succeeds_if_a_snapshot_cannot_be_freed(database, driver, caplog):
    source = mock.Mock(snapshots=["deleted"], remove_snap=mock.Mock(side_effect=CephError))
    volume_file = SimpleNamespace(rbd_image=source)

    assert ceph_backups.back_up_and_free(lambda *_: "updates", driver, database.add("b"), volume_file) == "updates"
    assert [record.levelname for record in caplog.records] == ["ERROR"]
