"""`moorage delegation audit` prints events while it verifies them, and an export that breaks off shows it."""

import json
import sys
import tracemalloc

import pytest
from click.testing import CliRunner
from tests.delegation.backups import node
from tests.real.large import audit_log
from tests.real.large.audit_log import client_id, target_id, write_log

from moorage.cli.delegation import audit_output
from moorage.cli.delegation.audit import audit
from moorage.core.errors import RefusedError
from moorage.delegation.audit import reader, search
from moorage.delegation.audit.reader import read_events


class Log:
    def __init__(self, tmp_path, key):
        self.directory, self.key = tmp_path / "long", key
        self.options = f"--config {tmp_path}/service/delegation.conf --directory {self.directory}"

    def write(self, count):
        return write_log(self.directory, self.key, count)

    def run(self, options):
        return CliRunner().invoke(audit, f"{self.options} {options}")


@pytest.fixture
async def log(tmp_path, monkeypatch):
    monkeypatch.setattr(audit_output, "CHUNK_EVENTS", 10)
    monkeypatch.setattr(search, "_MAX_HELD", 20)
    monkeypatch.setattr(reader, "_INDEX_CHUNK_LINES", 10)
    async with node(tmp_path) as service:
        return Log(tmp_path, service.ctx.master_key.audit_key)


@pytest.mark.parametrize("count", [0, 1, 10, 35])
def test_a_complete_export_is_one_indented_array(log, count):
    log.write(count)
    events = list(read_events([log.directory], log.key))

    assert log.run("--limit 0 -o json").stdout == json.dumps(events, indent=2, ensure_ascii=False) + "\n"


@pytest.mark.parametrize("limit", [0, 15, 25, 1000])
@pytest.mark.parametrize("form", ["--ids", "--names"])
def test_a_table_has_one_header_and_the_last_matches(log, limit, form):
    log.write(300)

    header, *rows = log.run(f"--client {client_id(3)} --limit {limit} {form}").stdout.splitlines()

    assert header.split()[-1] == "TARGET"
    assert [row.split()[-1] for row in rows] == [target_id(number) for number in range(3, 300, 10)][-limit:]


@pytest.mark.parametrize("form", ["--names", "-o json"])
def test_a_shortened_result_says_so(log, form):
    log.write(120)

    assert "100 of 120" in log.run(form).stderr
    assert log.run(f"{form} --limit 120").stderr == log.run(f"{form} --limit 0").stderr == ""


@pytest.mark.parametrize("damage", ["altered", "removed"])
def test_an_export_that_breaks_off_does_not_look_complete(log, damage):
    [path] = log.write(40)
    lines = path.read_bytes().splitlines(keepends=True)
    lines[33] = lines[33].replace(b"member", b"admin") if damage == "altered" else b""
    path.write_bytes(b"".join(lines))

    as_json, table = log.run("--limit 0 -o json"), log.run("--limit 0")

    assert type(as_json.exception) is type(table.exception) is RefusedError
    assert target_id(0) in as_json.stdout
    with pytest.raises(json.JSONDecodeError):
        json.loads(as_json.stdout)
    assert table.stdout.splitlines()[-1] == audit_output.INCOMPLETE


def test_a_missing_file_is_reported_if_it_is_in_the_period(log, monkeypatch):
    monkeypatch.setattr(audit_log, "EVENTS_PER_DAY", 10)
    _, second, _ = log.write(30)
    second.unlink()
    day = second.name[:10]

    assert second.name in log.run(f"--since {day} --limit 0 -o json").stderr
    assert log.run(f"--until {day[:-1]}1T12:00 --limit 0 -o json").stderr == ""


@pytest.mark.parametrize("options", ["--limit 0 -o json", "--limit 0", "--limit 0 --names", "--limit 9999 -o json"])
def test_memory_does_not_grow_with_the_log(log, tmp_path, monkeypatch, options):
    def peak(count):
        log.directory = tmp_path / f"log-{count}"
        log.write(count)
        arguments = [*log.options.split()[:-1], str(log.directory), *options.split()]

        with (tmp_path / "out").open("w") as out, monkeypatch.context() as patch:
            patch.setattr(sys, "stdout", out)
            tracemalloc.start()
            try:
                audit.main(arguments, standalone_mode=False)
                return tracemalloc.get_traced_memory()[1]
            finally:
                tracemalloc.stop()

    peak(10)  # imports the modules
    assert peak(2000) < 2 * peak(200)
