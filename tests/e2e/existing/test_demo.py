"""`make demo EXISTING=1` is the end-to-end test of the running operator beside an existing cloud."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

DEMO = Path(__file__).parents[3] / "tools" / "demo_existing.py"


@pytest.mark.e2e
@pytest.mark.timeout(900)
def test_demo_leaves_the_cloud_as_it_was():
    variables = {name: value for name, value in os.environ.items() if name != "KEEP"}
    result = subprocess.run([sys.executable, DEMO], capture_output=True, text=True, env=variables, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "no login failed" in result.stdout
    assert "objects equal those before" in result.stdout
