"""Run a program on the source of an earlier release, or on this checkout."""

import subprocess
import sys
from pathlib import Path

from tests.compatibility.releases import COMMITS

ROOT = Path(__file__).parents[2]
COMMAND = Path(sys.executable).with_name("moorage")


def check_out(release, folder):
    folder.mkdir(exist_ok=True)
    source = subprocess.check_output(["git", "archive", COMMITS[release], "src", "packages", "tests"], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=source, cwd=folder, check=True)
    return folder


def python(release, *arguments):
    return ["env", "-C", str(release), f"PYTHONPATH={release}/src:{release}", sys.executable, *map(str, arguments)]
