"""The demos that no other test runs. Each checks its own steps, and fails if one of them does not hold."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from moorage.demo.runner import MOORAGE

DEMOS = Path(__file__).parents[2] / "demos"


@pytest.mark.acceptance
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("name", ["cloud", "federation", "horizon", "pocketid"])
def test_a_demo_runs_to_its_end(name, tmp_path):
    variables = os.environ | {"KEEP": "", "SHOTS": str(tmp_path)}
    argv = [sys.executable, DEMOS / f"{name}.py"]

    result = subprocess.run(argv, capture_output=True, text=True, env=variables, check=False)

    assert result.returncode == 0, result.stdout + result.stderr
    assert "nothing is left running" in result.stdout + result.stderr


@pytest.mark.acceptance
@pytest.mark.timeout(1200)
def test_teams_demo_runs_to_its_end():
    result = subprocess.run([*MOORAGE, "demo", "teams"], capture_output=True, text=True, check=False)

    assert result.returncode == 0, result.stdout + result.stderr
    assert "the role has ended by itself" in result.stdout
    assert "the volume is still available" in result.stdout
