"""The workload demo, which checks each of its own steps, and the commands that it suggests."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from tests.real.environments import ROOT
from tests.real.process import Command, running


@pytest.mark.acceptance
@pytest.mark.timeout(900)
def test_the_demo_and_its_suggested_commands(tmp_path):
    argv = [sys.executable, str(ROOT / "demos/workload.py")]
    with running(Command("demo", argv, tmp_path, os.environ | {"KEEP": "1"})) as demo:
        demo.stop_limit = 120
        demo.wait_until(lambda: "Ctrl-C" in demo.tail(1), limit=800)
        output = demo.log.read_text()
        assert "the workload now acts for Bob" in output
        assert "the workload can no longer log in" in output

        commands = output.partition("another Bash terminal:\n")[2].splitlines()[:-1]
        folder = Path(commands[0].split()[1]).parent
        env = {"PATH": os.defpath, "HOME": str(folder)}
        script = "\n".join(commands)
        result = subprocess.run(["bash", "-ec", script], env=env, cwd=tmp_path, capture_output=True, text=True)

        assert result.returncode == 0, result.stderr
        assert "from-workload" in result.stdout
        assert demo.stop() == 0

    assert not folder.exists()
