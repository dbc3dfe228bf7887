"""A copy of a volume is complete, or is refused. tests/e2e/cinder/test_guards.py runs the guards in a real Cinder."""

import io
import sys
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from moorage.cinder.scripts.patches import size_guards as guards
from moorage.cinder.scripts.patches.size_guards import GIB, MAX_HEADER, MIB, QCOW2_MAGIC


class Refused(Exception):
    def __init__(self, reason):
        super().__init__(reason)


class RbdImage:
    """The handle that os-brick returns, and the driver's proxy of the same image."""

    def __init__(self, size):
        self.rbd_image = self.volume = self
        self.bytes = size
        self.position = 0

    def size(self):
        return self.bytes

    def resize(self, size):
        self.bytes = size

    def get_name(self):
        return "volume-v"

    def tell(self):
        return self.position

    def seek(self, offset, whence=io.SEEK_SET):
        self.position = offset + (self.bytes if whence == io.SEEK_END else 0)


class RbdDriver(dict):
    """Its images by name."""


@pytest.fixture(autouse=True)
def cinder(monkeypatch):
    def open_image(driver, name, read_only):
        assert read_only
        return nullcontext(driver[name])

    rbd = SimpleNamespace(RBDDriver=RbdDriver, RBDVolumeProxy=open_image)
    monkeypatch.setitem(sys.modules, "cinder.volume.drivers.rbd", rbd)
    monkeypatch.setitem(sys.modules, "cinder.exception", SimpleNamespace(InvalidVolume=Refused))


@pytest.fixture
def file(tmp_path):
    def write(name, content):
        (tmp_path / name).write_bytes(content)
        return str(tmp_path / name)

    return write


def record(key=None):
    return SimpleNamespace(id="v", volume_id="v", name="volume-v", size=1, encryption_key_id=key)


def move(driver, volume, copy=lambda: "moved", recorded_format="raw"):
    database = SimpleNamespace(volume_admin_metadata_get=lambda *_: {"format": recorded_format})
    manager, context = SimpleNamespace(driver=driver, db=database), SimpleNamespace(elevated=lambda: None)
    return guards.move_unless_outdated(lambda *_: copy(), manager, context, volume)


def arguments(*args):
    return args


SIZES = {
    "as recorded": (None, GIB, True),
    "one byte more": (None, GIB + 1, False),
    "with an encryption header": ("key", GIB + MAX_HEADER, True),
    "more than an encryption header": ("key", GIB + MAX_HEADER + 1, False),
}


@pytest.mark.parametrize(("key", "size", "is_copied"), SIZES.values(), ids=SIZES)
def test_image_that_is_larger_than_its_record_is_neither_moved_nor_backed_up(key, size, is_copied):
    with nullcontext() if is_copied else pytest.raises(Refused, match="2 GiB"):
        assert move(RbdDriver({"volume-v": RbdImage(size)}), record(key)) == "moved"

    with nullcontext() if is_copied else pytest.raises(Refused, match="2 GiB"):
        assert guards.back_up_unless_outdated(lambda *_: "saved", None, record(key), RbdImage(size)) == "saved"


def test_file_may_be_larger_than_its_record():
    empty_volume = SimpleNamespace(size=0, volume_id="v", encryption_key_id=None)

    assert guards.back_up_unless_outdated(lambda *_: "saved", None, empty_volume, io.BytesIO(b"qcow2")) == "saved"


@pytest.mark.parametrize(("requested", "expected"), [(GIB - 1, GIB), (GIB, GIB), (GIB + 1, GIB + 1)])
def test_no_resize_cuts_an_image(requested, expected):
    extended, restored = RbdImage(GIB), RbdImage(GIB)

    guards.grow_only(extended, requested)
    guards.grow_to_record(None, None, None, restored, requested, "pool")

    assert extended.bytes == restored.bytes == expected


@pytest.mark.parametrize(("stored", "copied_mib"), [(MIB, 2), (2 * MIB, 2), (2 * MIB + 1, 3)])
def test_move_copies_every_byte(file, stored, copied_mib):
    target, calls = RbdImage(2 * MIB), []

    guards.move_whole(lambda *args: calls.append(args[2]), file("source", bytes(stored)), target, 2)

    assert (calls, target.bytes) == ([copied_mib], max(stored, 2 * MIB))


FORMATS = {
    "raw to raw": ("raw", None, b"data", b"", True),
    "qcow2 to qcow2": ("qcow2", None, QCOW2_MAGIC, QCOW2_MAGIC, True),
    "qcow2 to raw": ("qcow2", None, QCOW2_MAGIC, b"", False),
    "raw to qcow2": ("raw", None, b"data", QCOW2_MAGIC, False),
    "a guest's qcow2 header to raw": ("raw", None, QCOW2_MAGIC, b"", True),
    "a guest's qcow2 header to qcow2": ("raw", None, QCOW2_MAGIC, QCOW2_MAGIC, False),
    "encrypted, which is qcow2 whatever its record says": ("raw", "key", QCOW2_MAGIC, b"", False),
}


@pytest.mark.parametrize(("recorded", "key", "source", "target", "is_moved"), FORMATS.values(), ids=FORMATS)
def test_move_never_changes_how_the_data_is_read(file, recorded, key, source, target, is_moved):
    def copy():
        guards.move_whole(arguments, file("source", source), file("target", target), 1)

    with nullcontext() if is_moved else pytest.raises(Refused, match="qcow2"):
        move("an NFS driver", record(key), copy, recorded)


def test_format_of_one_move_is_not_assumed_for_the_next_copy(file):
    move("an NFS driver", record(), recorded_format="raw")

    with pytest.raises(Refused):
        guards.move_whole(arguments, file("source", QCOW2_MAGIC), RbdImage(GIB), 1)


@pytest.mark.parametrize("shares_folder", [True, False])
def test_moved_file_is_never_renamed_over_its_source(tmp_path, shares_folder):
    if shares_folder:
        (tmp_path / "old-id").touch()
    driver = SimpleNamespace(local_path=lambda volume: str(tmp_path / volume.id))
    copy = SimpleNamespace(id="new-id", name_id="new-id", provider_location="export")

    update = guards.rename_unless_taken(lambda *_: "renamed", driver, None, SimpleNamespace(id="old-id"), copy)

    assert update == ({"_name_id": "new-id", "provider_location": "export"} if shares_folder else "renamed")


def test_backup_and_restore_copy_the_real_size_from_the_current_position():
    source, target, lengths = RbdImage(GIB + MIB), RbdImage(GIB), []
    source.seek(5)

    guards.back_up_whole(lambda *args: lengths.append(args[-1]), None, None, source, "source", GIB)
    guards.transfer_whole(lambda *args: lengths.append(args[-1]), None, source, "source", target, "target", GIB)

    assert (lengths, target.bytes, source.tell()) == ([GIB + MIB, GIB + MIB], GIB + MIB, 5)


@pytest.mark.parametrize(("chunks", "expected"), [([], 0), ([(0, 10)], 10), ([(20, 5), (0, 10)], 25)])
def test_restore_makes_room_for_its_last_chunk_first(chunks, expected):
    metadata = {"objects": [{"name": {"offset": offset, "length": length}} for offset, length in chunks]}
    target, sizes = RbdImage(0), []

    guards.restore_whole(lambda *_: sizes.append(target.bytes), None, None, "v", metadata, target)

    assert sizes == [expected]


def test_restore_does_not_empty_a_file(file):
    path = file("volume", b"old data")

    with guards.open_without_truncating(path, "wb") as volume:
        volume.write(b"new")

    with guards.open_without_truncating(path) as volume:
        assert volume.read() == "new data"


@pytest.mark.parametrize(
    ("driver", "release", "is_new", "skips_zeros"),
    [
        ("CephBackupDriver", (28, 1, 9), True, False),
        ("CephBackupDriver", (28, 2), True, True),
        ("NFSBackupDriver", (28, 9), True, False),
        ("NFSBackupDriver", (29,), True, True),
        ("NFSBackupDriver", (29,), False, False),
    ],
)
def test_zeros_are_skipped_only_by_a_release_that_does_so_correctly(monkeypatch, driver, release, is_new, skips_zeros):
    monkeypatch.setattr(guards, "release", lambda: release)
    manager, calls = SimpleNamespace(driver_name=f"cinder.backup.drivers.{driver}"), []

    guards.restore_zeros_too(lambda *args: calls.append(args[-1]), manager, None, None, None, is_new)

    assert calls == [skips_zeros]
