"""Run the commands that read any Cinder."""

import json

from tests.cli.runner import run_moorage
from tests.keystone.audit.running import environment


def run(folder, variables, *words):
    return run_moorage(("cinder", *words), folder, env=environment(folder, variables))


def json_result(folder, variables, *words):
    done = run(folder, variables, *words, "-o", "json")
    assert done.stdout, done.stderr
    return done.returncode, json.loads(done.stdout)
