"""Retention bounds the audit directory, and a restore never undoes a revocation because of it."""

import gzip
import os
import shutil
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from functools import partial

import pytest
from tests.crashpoints import every_crash_point
from tests.delegation.backups import ALICE, Backup, node

from moorage.core.errors import RefusedError
from moorage.delegation.audit import retention
from moorage.delegation.audit.reader import read_events
from moorage.delegation.audit.retention import apply_retention
from moorage.delegation.audit.retention_period import (
    KEEP_ALL,
    note_new_directory,
    record_written_period,
    retention_days,
)
from moorage.delegation.backup import create_backup, restore_backup
from moorage.delegation.config import DelegationOptions
from moorage.delegation.maintenance import maintain
from moorage.delegation.models import utcnow

DAY = 86400


@pytest.fixture(autouse=True)
def noon(time_machine):
    time_machine.move_to(datetime(2030, 3, 1, 12, tzinfo=UTC), tick=True)


@pytest.fixture
async def backup(tmp_path, advance):
    """Taken on 1 March. The grant is deleted on the 2nd, and there are more events on the 3rd and 4th."""
    async with node(tmp_path) as service:
        backup = await Backup.take(service)
        for day in range(3):
            advance(DAY)
            await service.delete(await service.grant(ALICE) if day else backup.grant, token=ALICE.token)
    return backup


def files(directory):
    return [f"{path.name[8:10]}{path.suffix}" for path in sorted(directory.glob("2*"))]


async def test_past_days_are_compressed(backup):
    events = backup.events()
    apply_retention(backup.directory, 3, utcnow())
    assert files(backup.directory) == ["01.gz", "02.gz", "03.gz", "04.jsonl"]
    assert {path.stat().st_mode & 0o777 for path in backup.directory.iterdir()} == {0o600}
    assert backup.events() == events
    await backup.assert_replayed()


async def test_a_backlog_is_spread_over_several_calls(backup, monkeypatch):
    monkeypatch.setattr(retention, "_COMPRESSION_SECONDS", 0)
    for _ in range(2):
        apply_retention(backup.directory, 9, utcnow())
    assert files(backup.directory) == ["01.gz", "02.gz", "03.jsonl", "04.jsonl"]


async def test_yesterday_is_left_alone_just_after_midnight(backup):
    apply_retention(backup.directory, 9, datetime(2030, 3, 5, 0, 1, tzinfo=UTC))
    assert files(backup.directory)[-1] == "04.jsonl"


@pytest.mark.parametrize("indexed", [True, False])
async def test_a_backup_older_than_the_log_is_refused(backup, indexed):
    if not indexed:  # as the first releases wrote it
        (backup.directory / ".index").unlink()
    apply_retention(backup.directory, 1, utcnow())
    assert files(backup.directory) == ["03.gz", "04.jsonl"]
    assert {event["eventTime"][:10] for event in backup.events()} == {"2030-03-03", "2030-03-04"}
    await backup.assert_refused("audit_retention_days has deleted the events before 2030-03-03")


async def test_another_nodes_longer_log_does_not_hide_the_deletion(tmp_path, advance):
    async with node(tmp_path) as first, node(tmp_path, "second", audit_retention_days=1) as second:
        backup = await Backup.take(first)
        await second.delete(backup.grant, token=ALICE.token)
        advance(3 * DAY)
        await maintain(second.ctx)
    await backup.assert_refused("has deleted the events .*second", backup.directory, tmp_path / "second")


async def test_a_backup_within_the_log_is_restored_after_idle_days(tmp_path, advance):
    async with node(tmp_path, audit_retention_days=2) as service:
        await service.register()
        backup = Backup(service.ctx.config, tmp_path / "backup", await service.grant(ALICE))
        advance(5 * DAY)
        await create_backup(backup.config, backup.file)
        await service.delete(backup.grant, token=ALICE.token)
        await maintain(service.ctx)
    assert files(backup.directory) == ["06.jsonl"]
    assert "2030-03-01" not in (backup.directory / ".index").read_text()
    await backup.assert_replayed()


@pytest.mark.parametrize(
    ("before", "now", "days"),
    [(None, None, 90), (7, None, 90), (365, None, 365), (0, None, None), (365, 30, 30), (None, 0, None)],
)
async def test_omitting_the_option_never_shortens_the_period(tmp_path, advance, before, now, days):
    async with node(tmp_path, audit_retention_days=before) as service:
        await service.register()
        await maintain(service.ctx)

    async def is_kept_after(more_days):
        advance(more_days * DAY)
        async with node(tmp_path, audit_retention_days=now) as service:
            await maintain(service.ctx)
        return any((tmp_path / "audit").glob("2030-03-01-*"))

    assert await is_kept_after(days or 400)
    assert await is_kept_after(1) == (days is None)


@pytest.mark.parametrize("found", [".index", "2030-02-01-0123456789ab.jsonl", "old.jsonl.gz"])
def test_a_directory_with_an_earlier_log_keeps_everything(tmp_path, found):
    (tmp_path / found).touch()

    note_new_directory(tmp_path)

    assert retention_days(DelegationOptions(audit_directory=tmp_path)) == KEEP_ALL


def test_a_full_disk_does_not_stop_a_written_period(tmp_path):
    options = DelegationOptions(audit_directory=tmp_path / "unwritable", audit_retention_days=5)

    record_written_period(options)

    assert retention_days(options) == 5


async def test_files_of_other_programs_are_kept(backup):
    first, second, third, _ = sorted(backup.directory.glob("2*"))
    renamed = first.rename(f"{first}.1")
    rotated = second.with_suffix(".jsonl.gz")
    head, *rest = second.read_bytes().splitlines(keepends=True)
    rotated.write_bytes(gzip.compress(head))
    second.write_bytes(b"".join(rest))
    events = backup.events()
    apply_retention(backup.directory, 2, utcnow())
    assert [path.exists() for path in (renamed, rotated, second, third)] == [True, True, True, False]
    assert backup.events() == events


async def test_a_reader_follows_a_file_that_is_compressed_meanwhile(backup):
    expected, events = backup.events(), read_events([backup.directory], backup.audit_key)
    first = next(events)
    apply_retention(backup.directory, 9, utcnow())
    assert [first, *events] == expected


def fenced(fence, call, *args):
    fence()
    return call(*args)


@pytest.mark.slow
@pytest.mark.parametrize(("days", "indexed", "writes"), [(9, True, 12), (1, True, 9), (1, False, 9)])
async def test_every_crash_point(backup, tmp_path, days, indexed, writes):
    if not indexed:
        (backup.directory / ".index").unlink()
    original = shutil.copytree(backup.directory, tmp_path / "original")
    retained = [event for event in backup.events() if event["eventTime"] > "2030-03-03"]

    @asynccontextmanager
    async def fresh():
        shutil.rmtree(backup.directory)
        yield shutil.copytree(original, backup.directory)

    async def drive(directory, fence):
        # This also runs on the state that each crash leaves.
        assert backup.events()[-len(retained) :] == retained
        if days == 9 or "01" in {name[:2] for name in files(directory)}:
            await restore_and_discard()
        else:
            with pytest.raises(RefusedError, match=r"has deleted|is missing"):
                await restore_backup(backup.target, backup.file, [directory])
        with pytest.MonkeyPatch.context() as patch:
            for name in ("unlink", "replace", "fsync"):
                patch.setattr(os, name, partial(fenced, fence, getattr(os, name)))
            apply_retention(directory, days, utcnow())

    async def restore_and_discard():
        copy = shutil.copytree(backup.directory, tmp_path / "copy")
        options = backup.config.delegation.model_copy(update={"audit_directory": copy})
        trial = Backup(backup.config.model_copy(update={"delegation": options}), backup.file, backup.grant)
        if days == 1 and "kept from" in "".join(path.read_text() for path in copy.glob(".index")):
            await trial.assert_refused("has deleted")
        else:
            await trial.assert_replayed()
            trial.target.storage.path.unlink()
        shutil.rmtree(copy)

    async def state(directory):
        index = [line for path in directory.glob(".index") for line in path.read_text().splitlines()[1:]]
        return sorted(os.listdir(directory)), index, backup.events()

    assert await every_crash_point(fresh, drive, state) == writes
