"""The demo with a real Glance, followed by the commands of the quick start."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from tests.real.glance import ROOT
from tests.real.process import Command, running


@pytest.mark.e2e
@pytest.mark.timeout(900)
def test_demo_and_quick_start(tmp_path):
    _, demo_section, steps, *_ = (ROOT / "docs/delegation/quick-start.md").read_text().split("\n## ")
    command = Command(
        "demo", [sys.executable, str(ROOT / "tools/demo_delegation.py")], tmp_path, os.environ | {"KEEP": "1"}
    )
    with running(command) as demo:
        demo.wait_until(lambda: "Ctrl-C" in demo.tail(1), limit=800)
        output = demo.log.read_text()
        for line in re.search(r"```text\n(.*?)```", demo_section, re.S)[1].splitlines():
            assert line in output

        demorc = re.search(r"source (\S+)", output)[1]
        script = "\n".join([f"source {demorc}", *re.findall(r"```sh\n(.*?)```", steps, re.S)])
        env = {"PATH": os.defpath, "HOME": str(Path(demorc).parent)}
        result = subprocess.run(["bash", "-ec", script], env=env, cwd=tmp_path, capture_output=True, text=True)
        assert result.returncode == 0, result.stderr
        for text in ("Heat", "from-heat", "service_grant.redeem", "service_grant.revoke"):
            assert text in result.stdout
        assert demo.stop() == 0
    assert not Path(demorc).parent.exists()
