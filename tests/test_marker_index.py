"""The index of markers saves imports, and never hides a selected test."""

import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
LOCAL = "def test_local(): pass\n"
REAL = "import pytest\n@pytest.mark.e2e\ndef test_real(): pass\n"


def collected(folder, *options):
    argv = [sys.executable, "-m", "pytest", "--disable-plugin-autoload", "-p", "tests.marker_index", "-q", "--co"]
    done = subprocess.run([*argv, *options, folder], cwd=ROOT, capture_output=True, text=True, check=False)

    assert done.returncode == 0, done.stdout + done.stderr
    return [line.rpartition("/")[2] for line in done.stdout.splitlines() if line.endswith(("_real", "_local"))]


@pytest.mark.slow
def test_only_indexed_files_without_a_selected_test_are_skipped(tmp_path):
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = e2e\n")
    (tmp_path / "test_plain.py").write_text(LOCAL)
    (tmp_path / "test_mixed.py").write_text(LOCAL + REAL)
    collected(tmp_path, f"--write-marker-index={tmp_path}/index.json")

    (tmp_path / "test_plain.py").write_text("raise AssertionError('this file was imported')")
    (tmp_path / "test_new.py").write_text(REAL)
    found = collected(tmp_path, f"--marker-index={tmp_path}/index.json", "-m", "e2e")

    assert found == ["test_mixed.py::test_real", "test_new.py::test_real"]
