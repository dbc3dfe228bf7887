"""`moorage backup` and `moorage restore` on small data directories. tests/e2e/one_machine restores a real Keystone."""

import gzip
import io
import os
import sqlite3
import stat
import tarfile
import threading
import zlib
from contextlib import closing, suppress

import pytest

from moorage.app.backup import archive
from moorage.app.backup.create import create_backup
from moorage.app.backup.restore import restore_backup
from moorage.app.machine.data_lock import lock_data
from moorage.core.errors import InputError, RefusedError, StorageError
from moorage.node.pods.users import user_of

VOLUME = "volumes/openstack/db/uid"


def database(path, mode="WAL"):
    connection = sqlite3.connect(path, isolation_level=None, check_same_thread=False, timeout=30)
    connection.executescript(
        f"PRAGMA journal_mode={mode}; PRAGMA synchronous=OFF; CREATE TABLE t (n); INSERT INTO t VALUES (1), (-1)"
    )
    return closing(connection)


def rows(path):
    with closing(sqlite3.connect(path)) as connection:
        return [n for (n,) in connection.execute("SELECT n FROM t")]


@pytest.fixture
def data(tmp_path):
    folder = tmp_path / "data"
    for name in (VOLUME, "pki", "node/pods/uid", "logs"):
        (folder / name).mkdir(parents=True)
    (folder / "pki/ca.key").write_text("key")
    (folder / "node/services").write_text("127.112.0.0/20\n")
    with database(folder / "store.db"):
        return folder


@pytest.fixture
def backup(data, tmp_path):
    create_backup(data, tmp_path / "backup.tar.gz")
    return tmp_path / "backup.tar.gz"


def refused(source, message):
    """Restoring fails and writes nothing."""
    before = set(source.parent.rglob("*"))
    with pytest.raises(InputError, match=message):
        restore_backup(source, source.parent / "new")
    assert set(source.parent.rglob("*")) == before


def test_a_stopped_machine_is_restored_with_its_files_modes_and_links(data, tmp_path, moorage):
    odd = os.fsdecode(b"caf\xe9\n" + b"x" * 150)
    (data / VOLUME / "sub").mkdir(0o750)
    (data / VOLUME / "sub" / odd).write_bytes(b"\0pages")
    (data / VOLUME / "sub" / odd).chmod(0o640)
    (data / VOLUME / "outside").symlink_to(data / "pki")
    os.mkfifo(data / VOLUME / "pipe")

    assert moorage("backup", "b.tar.gz", "--data", data).returncode == 0
    assert stat.S_IMODE((tmp_path / "b.tar.gz").stat().st_mode) == 0o600
    assert moorage("restore", "b.tar.gz", "--data", "new").returncode == 0

    new = tmp_path / "new"
    assert stat.S_IMODE(new.stat().st_mode) == 0o700
    assert rows(new / "store.db") == [1, -1]
    assert (new / "pki/ca.key").read_text() == "key"
    assert (new / "node/services").read_text() == "127.112.0.0/20\n"
    assert (new / VOLUME / "sub" / odd).read_bytes() == b"\0pages"
    assert [stat.S_IMODE((new / VOLUME / name).stat().st_mode) for name in ("sub", f"sub/{odd}")] == [0o750, 0o640]
    assert (new / VOLUME / "outside").readlink() == data / "pki"
    assert not (new / "node/pods").exists()


def test_pods_keep_their_user_in_another_directory(data, backup, tmp_path, monkeypatch):
    restore_backup(backup, tmp_path / "new")
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    pod = {"metadata": {"namespace": "a"}, "spec": {"volumes": [{"persistentVolumeClaim": {"claimName": "c"}}]}}
    old, restored, other = (user_of(pod, "127.96.0.1", tmp_path / name) for name in ("data", "new", "other"))
    assert old == restored != other


@pytest.mark.parametrize("mode", ["WAL", "DELETE"])
def test_a_database_that_is_being_written_is_copied_between_transactions(data, tmp_path, mode):
    done = threading.Event()

    def write(connection):
        while not done.wait(0.001):
            connection.executescript("BEGIN IMMEDIATE; INSERT INTO t VALUES (1); INSERT INTO t VALUES (-1); COMMIT")

    (data / VOLUME / ".cache").mkdir()
    (data / VOLUME / ".cache/entrypoints").write_text("disposable")
    with lock_data(data), database(data / VOLUME / "db.sqlite", mode) as connection:
        writer = threading.Thread(target=write, args=(connection,))
        writer.start()
        try:
            create_backup(data, tmp_path / "b")
        finally:
            done.set()
            writer.join()
    restore_backup(tmp_path / "b", tmp_path / "new")
    assert os.listdir(tmp_path / "new" / VOLUME) == ["db.sqlite"]
    found = rows(tmp_path / "new" / VOLUME / "db.sqlite")
    assert found
    assert sum(found) == 0


def test_other_volumes_are_refused_while_the_machine_runs(data, tmp_path):
    (data / VOLUME / "ibdata1").write_text("pages")
    with lock_data(data), pytest.raises(RefusedError, match=r"volume openstack/db: 'ibdata1'.*Stop `moorage up`"):
        create_backup(data, tmp_path / "b")
    assert os.listdir(tmp_path) == ["data"]


def test_other_volumes_are_refused_while_pods_outlive_a_killed_machine(data, tmp_path):
    (data / VOLUME / "ibdata1").write_text("pages")
    with lock_data(data / "node/pods/uid/containers/db/0"), pytest.raises(RefusedError, match="Pods outlived"):
        create_backup(data, tmp_path / "b")


def test_a_damaged_store_is_not_backed_up(data, tmp_path):
    (data / "store.db").write_text("not a database" * 100)
    with pytest.raises(StorageError, match="cannot be copied"):
        create_backup(data, tmp_path / "b")
    assert os.listdir(tmp_path) == ["data"]


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("backup backup.tar.gz --data data", "already exists"),
        ("backup data/b --data data", "is inside the data directory"),
        ("backup missing/b --data data", "is not a directory"),
        ("backup b --data missing", "has no store.db"),
        ("restore backup.tar.gz --data data", "is not an empty directory"),
        ("restore missing --data new", "is not a file"),
        ("restore data/pki/ca.key --data new", "not a Moorage backup"),
    ],
)
@pytest.mark.usefixtures("backup")
def test_unusable_arguments_exit_2(moorage, words, message):
    done = moorage(*words.split())
    assert done.returncode == 2
    assert message in done.stderr


def damaged(whole, start):
    """Flip the first byte from `start` that matters. A flipped distance into a run of zeros gives the same content."""
    for at in range(start, len(whole)):
        flipped = whole[:at] + bytes([whole[at] ^ 0x55]) + whole[at + 1 :]
        with suppress(OSError, EOFError, zlib.error):
            if gzip.decompress(flipped) == gzip.decompress(whole):
                continue
        return flipped
    raise AssertionError("no byte matters")


def test_a_truncated_or_bit_flipped_archive_is_refused(backup):
    whole = backup.read_bytes()
    for at in [*range(10, len(whole) - 30, 23), *range(len(whole) - 8, len(whole))]:
        backup.write_bytes(whole[:at])
        refused(backup, "damaged|not a Moorage backup")
    for at in [len(whole) // 4, len(whole) // 2, len(whole) - 6, len(whole) - 1]:
        backup.write_bytes(damaged(whole, at))
        refused(backup, "Nothing was restored|not a Moorage backup")


def test_a_change_that_gzip_does_not_notice_fails_the_checksum(backup):
    backup.write_bytes(gzip.compress(gzip.decompress(backup.read_bytes()).replace(b"127.112.", b"127.113.")))
    refused(backup, "checksum")


@pytest.mark.parametrize("field", ["format", "storeFormat"])
def test_a_newer_format_is_refused(data, tmp_path, monkeypatch, field):
    with monkeypatch.context() as patch:
        patch.setitem(archive.MACHINE.formats, field, 99)
        create_backup(data, tmp_path / "b")
    refused(tmp_path / "b", "ormat 99.*Upgrade Moorage")


@pytest.mark.parametrize(
    ("name", "kind", "message"),
    [
        ("../escaped", tarfile.REGTYPE, "plain relative path"),
        ("volumes/../../escaped", tarfile.REGTYPE, "plain relative path"),
        ("{tmp}/escaped", tarfile.REGTYPE, "plain relative path"),
        (f"{VOLUME}/link/escaped", tarfile.REGTYPE, "not inside a directory"),
        (f"{VOLUME}/link", tarfile.REGTYPE, "appears twice"),
        ("node/supervisor", tarfile.DIRTYPE, "does not belong"),
        ("pki", tarfile.SYMTYPE, "link outside a volume"),
        (f"{VOLUME}/hard", tarfile.LNKTYPE, "not a file"),
        (f"{VOLUME}/device", tarfile.CHRTYPE, "not a file"),
    ],
)
def test_an_unsafe_entry_is_refused_despite_a_valid_checksum(tmp_path, name, kind, message):
    def entry(name, kind):
        made = tarfile.TarInfo(name)
        made.type, made.linkname = kind, str(tmp_path)
        return made

    out = io.BytesIO()
    with archive.writing(out) as writer:
        writer.add_bytes("store.db", b"store")
        for folder in ("volumes", "volumes/openstack", "volumes/openstack/db", VOLUME):
            writer.add_directory(folder)
        writer.add(entry(f"{VOLUME}/link", tarfile.SYMTYPE))
        writer.add(entry(name.format(tmp=tmp_path), kind))
    (tmp_path / "b").write_bytes(out.getvalue())
    refused(tmp_path / "b", message)
