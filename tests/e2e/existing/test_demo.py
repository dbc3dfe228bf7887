"""The demos are the end-to-end tests of `apply --state`, and of a running operator, beside an existing cloud."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

DEMOS = Path(__file__).parents[3] / "demos"


@pytest.mark.e2e
@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    ("demo", "release"),
    [
        ("existing", "30"),
        pytest.param("existing", "25", marks=pytest.mark.acceptance),
        pytest.param("adoption", "", marks=pytest.mark.acceptance),
    ],
)
def test_demo_leaves_the_cloud_as_it_was(demo, release):
    variables = os.environ | {"KEEP": "", "KEYSTONE": release}
    argv = [sys.executable, DEMOS / f"{demo}.py"]
    result = subprocess.run(argv, capture_output=True, text=True, env=variables, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "no login failed" in result.stdout
    assert "objects equal those before" in result.stdout
