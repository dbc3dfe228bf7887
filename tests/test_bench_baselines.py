"""A benchmark that also runs on an older release imports only names that the release has."""

import subprocess
import sys

import pytest
from bench.harness import commits
from bench.harness.subprocesses import ROOT
from tests.compatibility.releases import COMMITS, RELEASES

pytestmark = pytest.mark.slow


def test_steady_workloads_import_on_a_release(tmp_path):
    release = commits.extract(COMMITS[RELEASES[-1]], tmp_path)
    command = [sys.executable, "-c", "import bench.runtime.steady, moorage; print(moorage.__file__)"]

    done = subprocess.run(command, cwd=ROOT, env=commits.using(release), capture_output=True, text=True, check=False)

    assert done.stdout.startswith(str(release)), done.stderr
