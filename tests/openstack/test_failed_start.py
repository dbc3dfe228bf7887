"""The log of a real uWSGI whose application cannot load."""

import os
import subprocess

import pytest

from moorage.cinder.types.service import PROFILE
from moorage.openstack.types import Deployment, Uwsgi
from moorage.openstack.workloads import uwsgi
from moorage.runtime.failures.log_lines import relevant_line

KUBELET_TAIL = 2048
# The first worker fails once the second is deep in its own start-up.
APPLICATION = """
import signal
import uwsgi

def load(depth):
    if depth:
        load_more(depth - 1)
    open("loading", "w").close()
    signal.pause()

def load_more(depth):
    load(depth)

if uwsgi.worker_id() == 1:
    open("loading").close()
    raise ImportError("no such driver")
load(30)
"""


@pytest.mark.e2e
def test_interrupted_worker_does_not_hide_the_cause(tmp_path):
    (tmp_path / "stub.py").write_text(APPLICATION)
    os.mkfifo(tmp_path / "loading")
    argv = uwsgi.command(PROFILE, Uwsgi(processes=2), Deployment(), socket=str(tmp_path / "s"))
    argv[argv.index("--module") + 1] = "stub"
    env = os.environ | {"UWSGI_PLUGIN": "python3"}

    server = subprocess.run(argv, cwd=tmp_path, env=env, capture_output=True, text=True, timeout=60, check=False)

    assert relevant_line(server.stdout[-KUBELET_TAIL:]) == "ImportError: no such driver", server.stdout
