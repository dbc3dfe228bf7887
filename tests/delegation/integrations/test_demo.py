"""Both delegation demos, each followed by the commands of its guide."""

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
@pytest.mark.parametrize(
    ("arguments", "page", "heading", "expected"),
    [
        pytest.param(
            ["-m", "moorage.cli", "demo", "delegation", "--keep"],
            "quick-start.md",
            "Run the demo\n",
            ("enabled", "access_token", "invalid_grant"),
            id="installed",
            marks=pytest.mark.acceptance,
        ),
        pytest.param(
            [str(ROOT / "demos/glance.py")], "glance.md", "Try it in a demo\n", ("Heat", "from-heat"), id="glance"
        ),
    ],
)
def test_demo_and_quick_start(arguments, page, heading, expected, tmp_path):
    demo_section, steps, *_ = (ROOT / "docs/delegation" / page).read_text().split(f"## {heading}")[1].split("\n## ")
    with running(Command("demo", [sys.executable, *arguments], tmp_path, os.environ | {"KEEP": "1"})) as demo:
        demo.stop_limit = 120
        demo.wait_until(lambda: "Ctrl-C" in demo.tail(1), limit=800)
        output = demo.log.read_text()
        for line in re.search(r"```text\n(.*?)```", demo_section, re.S)[1].splitlines():
            assert line in output

        demorc = re.search(r"source (\S+)", output)[1]
        script = "\n".join([f"source {demorc}", *re.findall(r"```sh\n(.*?)```", steps, re.S)])
        env = {"PATH": os.defpath, "HOME": str(Path(demorc).parent)}
        result = subprocess.run(["bash", "-ec", script], env=env, cwd=tmp_path, capture_output=True, text=True)
        assert result.returncode == 0, result.stderr
        for text in (*expected, "service_grant.redeem", "service_grant.revoke"):
            assert text in result.stdout
        assert demo.stop() == 0
    assert not Path(demorc).parent.exists()
