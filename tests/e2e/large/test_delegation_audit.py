"""Export a million audit events, and a tenth of them."""

import os
import shutil
import sys

import pytest
from tests.delegation.harness import configure
from tests.real.large.audit_log import target_id, write_log
from tests.real.large.cost import GROWTH_GOAL, measured

from moorage.delegation.master_key import MasterKey

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]

SIZES = (100_000, 1_000_000)
MAX_MIB = 150


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("audit")
    key = MasterKey(configure(folder, "http://keystone.invalid").storage.master_key_file).audit_key
    for count in SIZES:
        write_log(folder / str(count), key, count)

    yield folder
    shutil.rmtree(folder)  # it takes gigabytes


def targets_in_json(lines):
    """Parsing the whole array would take gigabytes."""
    assert next(lines) == "[\n"
    for line in lines:
        if line == '    "target": {\n':
            next(lines)
            yield next(lines).split('"')[3]
    assert line == "]\n"


def targets_in_table(lines):
    assert next(lines).split()[-1] == "TARGET"
    return (line.split()[-1] for line in lines)


@pytest.mark.parametrize(("form", "targets"), [("json", targets_in_json), ("text", targets_in_table)])
def test_an_export_has_every_event_in_order_and_needs_little_memory(folder, form, targets):
    seconds = []
    for count in SIZES:
        command = f"-m moorage.cli delegation audit --directory {count} --limit 0 -o {form}"
        result = measured([sys.executable, *command.split()], folder, os.environ)
        print(f"{count} events as {form}: {result.cpu:.1f} s, {result.rss:.0f} MiB")
        seconds.append(result.cpu)

        with result.output.open() as lines:
            assert all(found == target_id(number) for number, found in zip(range(count), targets(lines), strict=True))
        assert result.rss < MAX_MIB
        assert not result.stderr

    assert seconds[1] <= GROWTH_GOAL * seconds[0]
