"""`make demo DEMO=active-directory` is the end-to-end test of `init`, group roles and `explain-login`."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

DEMO = Path(__file__).parents[2] / "demos" / "active_directory.py"


@pytest.mark.e2e
@pytest.mark.timeout(900)
@pytest.mark.parametrize("directory", ["samba", pytest.param("389", marks=pytest.mark.acceptance)])
def test_nested_member_logs_in_until_disabled(directory):
    variables = os.environ | {"DIRECTORY": directory, "KEEP": ""}
    result = subprocess.run([sys.executable, DEMO], capture_output=True, text=True, env=variables, check=False)

    assert result.returncode == 0, result.stdout + result.stderr
    assert "application credential stops working" in result.stdout
