"""Time ranges of `moorage delegation audit`, and the copy on standard output."""

import json
import os
import threading
from datetime import UTC, datetime

import pytest
from click.testing import CliRunner
from tests.delegation.backups import ALICE, node

from moorage.cli.delegation.audit import audit
from moorage.delegation.audit import stdout
from moorage.delegation.audit.reader import read_events
from moorage.delegation.metrics import REGISTRY


@pytest.fixture
async def run(tmp_path, time_machine):
    """Run the command on a log with events at noon on 1, 2 and 3 March."""
    for day in (1, 2, 3):
        time_machine.move_to(datetime(2030, 3, day, 12, tzinfo=UTC), tick=True)
        async with node(tmp_path) as service:
            await service.register(f"day{day}")
    return lambda options: CliRunner().invoke(audit, f"--config {tmp_path}/service/delegation.conf -o json {options}")


def days(result):
    assert result.exit_code == 0, result.output
    return sorted({int(event["eventTime"][8:10]) for event in json.loads(result.stdout)})


def test_a_range_selects_events(run):
    assert days(run("--since 2030-03-02")) == days(run("--since 25h")) == [2, 3]
    assert days(run("--until 2030-03-02T12:00")) == [1]
    assert days(run("--since 2030-03-01T13:00 --until 2030-03-03T13:00+02:00")) == [2]


def test_only_files_of_the_range_are_read(run, tmp_path):
    first, second, third = sorted((tmp_path / "audit").glob("2*"))
    for path in (first, third):
        path.write_bytes(b"[]\n")
    assert first.name in str(run("").exception)
    assert days(run("--since 2030-03-02 --until 2030-03-02T23:00")) == [2]
    second.rename(second.with_name("renamed"))
    assert days(run("--since 2030-03-02 --until 2030-03-02T23:00")) == [2]


def test_a_bad_range_is_refused(run):
    for options in ("--since soon", "--until 9999-12-31T23:59", f"--since {'9' * 20}d", "--since 1h --until 2h"):
        result = run(options)
        assert (result.exit_code, options.split()[-2] in result.output) == (2, True)


@pytest.mark.parametrize("enabled", [True, False])
async def test_events_on_stdout_can_be_verified(tmp_path, capfdbinary, enabled):
    async with node(tmp_path, audit_stdout=enabled) as service:
        await service.register()
        await service.redeem(await service.grant(ALICE))
        events = await service.events()
    (tmp_path / "collected").mkdir()
    lines = [line for line in capfdbinary.readouterr().out.splitlines(keepends=True) if line.startswith(b"{")]
    (tmp_path / "collected" / "log").write_bytes(b"".join(lines))
    assert list(read_events([tmp_path / "collected"], service.ctx.master_key.audit_key)) == (events if enabled else [])


async def test_a_blocked_collector_does_not_delay_revocation(tmp_path, monkeypatch):
    metric, released, write = "moorage_delegation_audit_copies_lost_total", threading.Event(), os.write
    before = REGISTRY.get_sample_value(metric)
    monkeypatch.setattr(stdout, "_MAX_QUEUED", 1)
    monkeypatch.setattr(os, "write", lambda fd, data: released.wait() and len(data) if fd == 1 else write(fd, data))
    async with node(tmp_path, audit_stdout=True) as service:
        await service.register()
        assert (await service.delete(await service.grant(ALICE), token=ALICE.token)).status == 204
        released.set()
    assert REGISTRY.get_sample_value(metric) > before
