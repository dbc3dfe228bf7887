"""Both delegation demos, each followed by the commands of its guide."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from tests.real.glance import ROOT
from tests.real.process import Command, running

GLANCE_OUTPUT = """\
Alice grants Heat the member role on her project
Heat redeems the grant over mutual TLS and uploads an image
  the image belongs to Alice's project
  Glance accepts the renewed token
The administrator removes Alice's role in Keystone
  the next redemption fails with grant_disabled
  every use names both parties
"""
GLANCE_STEPS = """\
openstack --os-cloud alice delegatable service list
grant=$(openstack --os-cloud alice service grant create Heat --role member -f value -c id)
openstack --os-cloud heat --os-grant-id "$grant" image list
openstack --os-cloud alice service grant delete "$grant"
moorage delegation audit --grant "$grant"
"""


def quick_start() -> tuple[str, str]:
    """Return the output that the page promises, and the commands that follow it."""
    page = (ROOT / "docs/delegation/quick-start.md").read_text()
    demo, steps, *_ = page.split("## Run the demo\n")[1].split("\n## ")
    return re.search(r"```text\n(.*?)```", demo, re.S)[1], "\n".join(re.findall(r"```sh\n(.*?)```", steps, re.S))


@pytest.mark.e2e
@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    ("arguments", "promised", "steps", "expected"),
    [
        pytest.param(
            ["-m", "moorage.cli", "demo", "delegation", "--keep"],
            *quick_start(),
            ("enabled", "access_token", "invalid_grant"),
            id="installed",
            marks=pytest.mark.acceptance,
        ),
        pytest.param([str(ROOT / "demos/glance.py")], GLANCE_OUTPUT, GLANCE_STEPS, ("Heat", "from-heat"), id="glance"),
    ],
)
def test_demo_and_quick_start(arguments, promised, steps, expected, tmp_path):
    with running(Command("demo", [sys.executable, *arguments], tmp_path, os.environ | {"KEEP": "1"})) as demo:
        demo.stop_limit = 120
        demo.wait_until(lambda: "Ctrl-C" in demo.tail(1), limit=800)
        output = demo.log.read_text()
        for line in promised.splitlines():
            assert line in output

        demorc = re.search(r"source (\S+)", output)[1]
        script = f"source {demorc}\n{steps}"
        env = {"PATH": os.defpath, "HOME": str(Path(demorc).parent)}
        result = subprocess.run(["bash", "-ec", script], env=env, cwd=tmp_path, capture_output=True, text=True)
        assert result.returncode == 0, result.stderr
        for text in (*expected, "service_grant.redeem", "service_grant.revoke"):
            assert text in result.stdout
        assert demo.stop() == 0
    assert not Path(demorc).parent.exists()
