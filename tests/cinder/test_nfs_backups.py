"""The decisions about backups on NFS. tests/e2e/cinder/test_guards.py runs them in a real Cinder."""

import io
import zlib
from contextlib import nullcontext
from types import SimpleNamespace
from unittest import mock

import pytest
from tests.cinder.backup_records import Refused, install

from moorage.cinder.scripts.patches import nfs_backups
from moorage.cinder.scripts.patches.backup_refusals import Refusal
from moorage.cinder.scripts.patches.nfs_backups import Export


class Driver:
    """An export. Each backup has an index, and one file for each offset that it stores."""

    context = None

    def __init__(self, database):
        self.database = database
        self.indexes = {}
        self.files = {}
        self.index_reads = 0
        self.applied_metadata = []

    def store(self, id, chunks=None, *, parent=None, compression="none"):
        chunks = chunks or {0: id.encode()}
        encode = zlib.compress if compression == "zlib" else bytes
        self.files |= {f"{id}-{offset}": encode(data) for offset, data in chunks.items()}

        objects = [{f"{id}-{offset}": {"offset": offset, "compression": compression}} for offset in chunks]
        self.indexes[id] = {"objects": objects, "volume_meta": f"metadata of {id}"}
        return self.database.add(id, parent=parent, service=f"{nfs_backups.DRIVER_MODULE}.Driver", service_metadata=id)

    def _read_metadata(self, backup):
        self.index_reads += 1
        if backup.id not in self.indexes:
            raise FileNotFoundError
        return self.indexes[backup.id]

    def get_container_entries(self, _container, prefix):
        return [name for name in self.files if name.startswith(prefix)]

    def _get_object_reader(self, _container, name):
        return io.BytesIO(self.files[name])

    def _get_compressor(self, name):
        return zlib if name == "zlib" else None

    def put_metadata(self, volume_id, metadata):
        self.applied_metadata.append((volume_id, metadata))


@pytest.fixture
def driver(monkeypatch):
    return Driver(install(monkeypatch))


@pytest.fixture
def chain(driver):
    full = driver.store("full")
    middle = driver.store("middle", parent=full)
    return full, middle, driver.store("last", parent=middle)


def test_whole_chain_lacks_nothing_and_is_read_once(driver, chain):
    export = Export(driver)

    assert [export.missing_data(backup) for backup in reversed(chain)] == [""] * 3
    assert driver.index_reads == 5


DAMAGES = {
    "file": (lambda driver, backup: driver.files.pop(f"{backup.id}-0"), "file full-0 is gone"),
    "index": (lambda driver, backup: driver.indexes.pop(backup.id), "index of backup full"),
    "never written": (lambda _, backup: setattr(backup, "service_metadata", None), "full was never written"),
    "record": (lambda _, backup: setattr(backup, "deleted", True), "full was deleted"),
    "deletion": (lambda _, backup: setattr(backup, "status", "deleting"), "full was deleted"),
}


@pytest.mark.parametrize(("damage", "reason"), DAMAGES.values(), ids=DAMAGES)
def test_damage_of_the_first_backup_stops_the_whole_chain(driver, chain, damage, reason):
    full, _, last = chain
    restore, back_up = mock.Mock(), mock.Mock()
    damage(driver, full)

    with pytest.raises(Refused, match=reason):
        nfs_backups.restore_after_check(restore, driver, last, "destination", None)
    with pytest.raises(Refused, match=reason):
        nfs_backups.back_up_on_whole_parent(back_up, driver, driver.database.add("next", parent=last))

    assert (restore.called, back_up.called) == (False, False)
    assert driver.database.messages == [("destination", Refusal.DATA_MISSING)]


def test_backup_with_a_whole_parent_lacks_its_own_file(driver, chain):
    del driver.files["last-0"]

    assert Export(driver).missing_data(chain[-1]) == "file last-0 is gone"


def test_whole_chain_is_continued(driver, chain):
    backup = driver.database.add("next", parent=chain[-1])

    assert nfs_backups.back_up_on_whole_parent(lambda *_: "updates", driver, backup) == "updates"


@pytest.mark.parametrize("compression", ["none", "zlib"])
def test_first_bytes_come_from_the_latest_backup_that_has_them(driver, compression):
    full = driver.store("full", {0: b"old header"})
    middle = driver.store("middle", {4096: b"data", 0: b"new header"}, parent=full, compression=compression)
    last = driver.store("last", {4096: b"more data"}, parent=middle)

    assert Export(driver).first_bytes(last, 3) == b"new"


def test_restore_is_checked_first_and_applies_only_the_latest_metadata(driver, chain, monkeypatch):
    check = mock.Mock()
    monkeypatch.setattr(nfs_backups, "check_restore", check)

    def restore(_driver, _backup, volume_id, _file):
        assert check.called
        for backup in chain:
            driver.put_metadata(volume_id, f"metadata of {backup.id}")

    nfs_backups.restore_after_check(restore, driver, chain[-1], "destination", None)

    assert driver.applied_metadata == [("destination", "metadata of last")]


@pytest.mark.parametrize(
    ("container", "is_allowed"), [(None, True), ("a/b..c", True), ("/tmp", False), ("a/../..", False)]
)
def test_container_stays_in_the_export(driver, container, is_allowed):
    with nullcontext() if is_allowed else pytest.raises(Refused, match="container"):
        assert nfs_backups.stay_in_export(lambda *_: "folder", driver, None, container) == "folder"


def test_parent_cannot_be_deleted(chain):
    delete, context = mock.Mock(), mock.Mock()

    with pytest.raises(Refused):
        nfs_backups.delete_unless_parent(delete, None, context, chain[0])

    assert not delete.called
    context.authorize.assert_called_once_with("backup:delete", target_obj=chain[0])


@pytest.mark.parametrize(("position", "service"), [(-1, nfs_backups.DRIVER_MODULE), (0, "ceph"), (0, None)])
def test_other_deletions_are_left_to_cinder(chain, position, service):
    delete = mock.Mock()
    chain[position].service = service

    nfs_backups.delete_unless_parent(delete, None, SimpleNamespace(), chain[position])

    assert delete.called


def test_deletion_fails_while_files_are_left(driver):
    backup = driver.store("full")

    with pytest.raises(Refused, match="repeat"):
        nfs_backups.delete_fully(lambda *_: None, driver, backup)
    nfs_backups.delete_fully(lambda *_: driver.files.clear(), driver, backup)

    assert not driver.files


def test_backup_that_was_never_written_is_deleted(driver):
    driver.store("other")
    delete = mock.Mock()

    nfs_backups.delete_fully(delete, driver, driver.database.add("failed", service_metadata=""))

    assert delete.called
