"""The files that Cinder's pods mount work without Moorage, and under the names that released pod templates use."""

import ast
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from moorage.cinder import scripts
from moorage.cinder.workload.scripts import ARCHIVE, script_files

MODULES = sorted(Path(scripts.__file__).parent.rglob("*.py"))
RELEASED_PROGRAMS = (
    *("run_api", "run_backup", "run_scheduler", "run_volume", "monitor", "monitor_cinder", "mount_nfs"),
    *("broker_probe", "check_broker", "check_storage", "try_broker", "try_identity", "try_image"),
    *("install_filter", "keep_services", "move_volumes", "register", "remove_service"),
)


@pytest.fixture
def mounted(tmp_path):
    for name, content in script_files().items():
        (tmp_path / name).write_bytes(content)
    return tmp_path


def test_each_released_program_has_a_launcher():
    assert {f"{name}.py" for name in RELEASED_PROGRAMS} <= script_files().keys()


def test_archive_has_every_module_and_no_time(mounted):
    with zipfile.ZipFile(mounted / ARCHIVE) as archive:
        assert {path.read_bytes() for path in MODULES} <= set(map(archive.read, archive.namelist()))
        assert {item.date_time[0] for item in archive.infolist()} == {1980}


def test_scripts_import_no_other_part_of_moorage():
    nodes = [node for path in MODULES for node in ast.walk(ast.parse(path.read_text()))]
    imported = {node.module or "" for node in nodes if isinstance(node, ast.ImportFrom)}
    imported |= {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}

    assert [name for name in imported if name.startswith("moorage.") and not name.startswith(scripts.__name__)] == []


@pytest.mark.integration
@pytest.mark.parametrize("program", ["monitor.py", "move_volumes.py"])
def test_launcher_runs_its_program_without_site_packages(mounted, program):
    argv = [sys.executable, "-S", mounted / program, "--no-such-option"]
    done = subprocess.run(argv, capture_output=True, text=True, check=False)

    assert (done.returncode, done.stderr.split()[0]) == (2, "usage:")
    assert Path(program).stem in done.stderr.splitlines()[0]
