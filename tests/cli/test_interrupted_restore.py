"""Kill `moorage restore` and `moorage backup` before each change to the file system."""

import os
import shutil
import sqlite3
import sys
import warnings
from contextlib import closing
from itertools import count

import pytest

from moorage.app.backup import archive, restore
from moorage.app.backup.create import create_backup
from moorage.app.backup.restore import REMAINS, restore_backup
from moorage.app.backup.unfinished import refuse_unfinished_restore
from moorage.app.machine import run
from moorage.core.errors import InputError, RefusedError

VOLUME = "volumes/openstack/db/uid"
CHANGES = {"os.mkdir", "os.rename", "os.remove", "os.rmdir", "os.chmod", "os.symlink", "os.utime"}
KILLED = 9


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


@pytest.fixture
def backup(tmp_path, monkeypatch):
    monkeypatch.setattr(restore, "sync_filesystem", lambda _: None)  # it would wait for the files of other tests
    write(tmp_path / "old", {"pki/ca.key": "key", f"{VOLUME}/read-only/pages": "pages"})
    (tmp_path / "old" / VOLUME / "read-only").chmod(0o500)
    (tmp_path / "old" / VOLUME / "link").symlink_to(tmp_path / "old/pki")
    with closing(sqlite3.connect(tmp_path / "old/store.db")) as store:
        store.execute("CREATE TABLE t (n)")

    create_backup(tmp_path / "old", tmp_path / "backup")
    return tmp_path / "backup"


def is_killed(work, should_kill):
    """Run `work` in a child, which exits without any cleanup before the first change that `should_kill` selects."""
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):  # about the threads of other tests
        pid = os.fork()

    if not pid:
        numbers = count()

        def hook(event, arguments):
            is_change = event in CHANGES or (event == "open" and arguments[2] & os.O_CREAT)
            if is_change and should_kill(next(numbers), str(arguments[0])):
                os._exit(KILLED)

        try:
            sys.addaudithook(hook)
            work()
            os._exit(0)
        finally:
            os._exit(1)

    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    assert status in (0, KILLED)
    return status == KILLED


def content(data):
    paths = (path for path in data.rglob("*") if path.name != ".restore-moving" or any(path.iterdir()))
    return {str(path.relative_to(data)): path.is_file() and path.read_bytes() for path in paths}


def kill_at_the_store(backup, data):
    assert is_killed(lambda: restore_backup(backup, data), lambda _, path: path.endswith("moving/store.db"))


def with_remains(_backup, data):
    write(data, {"node/pods/log": "", "logs/a": "", f"{VOLUME}/newer": "newer than the backup"})


def after_a_crash(backup, data):
    with_remains(backup, data)
    kill_at_the_store(backup, data)


@pytest.mark.parametrize("prepare", [lambda _, data: data.mkdir(), with_remains, after_a_crash])
def test_after_any_crash_the_machine_is_complete_or_refused_and_the_restore_can_be_repeated(backup, tmp_path, prepare):
    start = tmp_path / "start"
    prepare(backup, start)
    (start / "lock").touch()
    shutil.copytree(start, tmp_path / "whole", symlinks=True)
    restore_backup(backup, tmp_path / "whole")
    expected = content(tmp_path / "whole")
    assert (f"{REMAINS}/{VOLUME}/newer" in expected) == (prepare in (with_remains, after_a_crash))

    for point in count():
        data = shutil.copytree(start, tmp_path / str(point), symlinks=True)
        if not is_killed(lambda data=data: restore_backup(backup, data), lambda number, _, at=point: number == at):
            break

        if not (data / "store.db").exists():
            if content(data) != content(start):
                with pytest.raises(RefusedError, match="unfinished restore"):
                    refuse_unfinished_restore(data)
            restore_backup(backup, data)

        refuse_unfinished_restore(data)
        assert content(data) == expected, point

    assert point > 20
    assert (tmp_path / "old/pki/ca.key").exists()  # no link was followed


def test_up_refuses_an_unfinished_restore_and_leaves_it_repeatable(backup, tmp_path, moorage):
    data = tmp_path / "new"
    write(data, {".restore-abcd1234/pki/ca.key": "left by an older release"})

    with pytest.raises(RefusedError, match="unfinished restore"):
        run.run_machine(data, lambda: pytest.fail("the machine started"))
    done = moorage("up", "--detach", "--data", data)
    assert (done.returncode, "moorage restore" in done.stderr) == (1, True)

    restore_backup(backup, data)
    assert not list(data.glob(".*"))


@pytest.mark.parametrize("reading", [1, 2], ids=["verifying", "extracting"])
def test_ctrl_c_leaves_the_restore_unfinished(backup, tmp_path, monkeypatch, reading):
    read, numbers = archive.read, count(1)

    def interrupted(*arguments):
        read(*arguments)
        if next(numbers) == reading:
            raise KeyboardInterrupt

    monkeypatch.setattr(archive, "read", interrupted)
    with pytest.raises(KeyboardInterrupt):
        restore_backup(backup, tmp_path / "new")

    assert not any(content(tmp_path / "new").values())
    with pytest.raises(RefusedError):
        refuse_unfinished_restore(tmp_path / "new")


def test_a_damaged_archive_does_not_end_an_unfinished_restore(backup, tmp_path):
    kill_at_the_store(backup, tmp_path / "new")
    backup.write_bytes(b"damaged")

    with pytest.raises(InputError):
        restore_backup(backup, tmp_path / "new")
    with pytest.raises(RefusedError):
        refuse_unfinished_restore(tmp_path / "new")


def test_a_machine_that_started_beside_an_old_attempt_keeps_its_data(backup, tmp_path):
    write(tmp_path / "old", {".restore-moving/store.db": ""})
    before = content(tmp_path / "old")

    refuse_unfinished_restore(tmp_path / "old")
    with pytest.raises(InputError, match="not an empty directory"):
        restore_backup(backup, tmp_path / "old")
    assert content(tmp_path / "old") == before


def test_a_killed_backup_leaves_no_archive_and_the_next_one_names_its_folder(backup, tmp_path, moorage):
    target = tmp_path / "next"
    assert is_killed(lambda: create_backup(tmp_path / "old", target), lambda _, path: path.endswith("/snapshot"))
    assert not target.exists()

    done = moorage("backup", target, "--data", tmp_path / "old")

    [left] = tmp_path.glob(".moorage-backup-*")
    assert (done.returncode, str(left) in done.stderr) == (0, True)
