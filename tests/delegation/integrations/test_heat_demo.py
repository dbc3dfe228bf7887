"""The Heat demo, which checks each of its own steps, and the output that the guide shows."""

import os
import re
import sys

import pytest
from tests.real.environments import ROOT
from tests.real.process import Command, running


@pytest.mark.e2e
@pytest.mark.timeout(900)
def test_the_demo_passes(tmp_path):
    variables = {name: value for name, value in os.environ.items() if name != "KEEP"}
    with running(Command("demo", [sys.executable, str(ROOT / "demos/heat.py")], tmp_path, variables)) as demo:
        demo.stop_limit = 120
        assert demo.child.wait(800) == 0, demo.tail(60)
    output = demo.log.read_text()
    assert "nothing is left running" in output
    for line in re.search(r"```text\n(.*?)```", (ROOT / "docs/delegation/heat.md").read_text(), re.S)[1].splitlines():
        assert line in output
