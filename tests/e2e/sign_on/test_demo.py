"""`make demo DEMO=sign-on` is the end-to-end test of `init oidc`, device logins, demotion and `offboard`."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

DEMO = Path(__file__).parents[3] / "demos" / "sign_on.py"


@pytest.mark.e2e
@pytest.mark.timeout(900)
def test_person_logs_in_until_offboarded():
    variables = os.environ | {"KEEP": ""}
    result = subprocess.run([sys.executable, DEMO], capture_output=True, text=True, env=variables, check=False)

    assert result.returncode == 0, result.stdout + result.stderr
    assert "her session is refused" in result.stdout
    assert "PublicEndpointUnreachable" not in result.stdout
