"""Shell completion of arguments."""

import os
import re
import socket
import subprocess
import sys
from pathlib import Path

import click
import pytest
from tests.cli.harness import all_commands, declare, kubeconfig_for
from tests.cli.runner import run_moorage

PATH_NAME = re.compile(r"\b(paths|files?|filename|directory|kubeconfig|data|out|old|bundle|svid|FILE|FOLDER|PATH)\b")
PATH_HELP = re.compile(r"(A )?(Path|File|Folder|Director|Archive)", re.IGNORECASE)


@pytest.fixture
def complete(tmp_path):
    def run(line, **variables):
        env = {"_MOORAGE_COMPLETE": "bash_complete", "COMP_WORDS": f"moorage {line}", "KUBECONFIG": "absent"}
        env["COMP_CWORD"] = str(len(line.split(" ")))
        done = run_moorage([], tmp_path, env=os.environ | env | variables)

        assert (done.returncode, done.stderr) == (0, "")
        return done.stdout.replace("plain,", "").split()

    return run


def takes_path(parameter):
    names = " ".join([*parameter.opts, parameter.metavar or ""]).replace("_", " ")
    return parameter.type is not click.BOOL and (PATH_NAME.search(names) or PATH_HELP.match(parameter.help or ""))


@pytest.mark.slow
def test_every_path_completes():
    offered = {
        f"{context.command_path} {parameter.opts[0]}": [item.type for item in parameter.shell_complete(context, "")]
        for context in all_commands()
        for parameter in context.command.params
        if takes_path(parameter) and not getattr(parameter, "is_flag", False)
    }

    assert "moorage up --data" in offered
    assert [name for name, types in offered.items() if types not in (["file"], ["dir"])] == []


@pytest.mark.slow
def test_tab_completes_paths_in_bash(moorage, tmp_path):
    lines = ["lint ", "up --data ", "status --kubeconfig=", "secret create a --from-file key="]
    (tmp_path / "cloud.yaml").touch()
    (tmp_path / "rc").write_text(moorage("completion", "bash").stdout + '\nmoorage() { echo "$*"; }\n')
    env = os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": str(tmp_path)}

    keys = "".join(f"moorage {line}cl\t\n" for line in lines)
    bash = ["bash", "--rcfile", "rc", "-i"]
    done = subprocess.run(
        bash, input=keys, cwd=tmp_path, env=env, capture_output=True, text=True, start_new_session=True
    )

    assert done.stdout.splitlines()[-len(lines) :] == [f"{line}cloud.yaml" for line in lines]


@pytest.mark.parametrize(
    ("line", "want"),
    [
        ("tree keystonei", "keystoneidentitybackend"),
        ("explain Ext", "ExternalKeystone"),
        ("get sec", "secret"),
        ("init samp", "sample-directory"),
    ],
)
def test_kinds_and_starters(complete, line, want):
    assert complete(line) == [want]


@pytest.mark.slow
def test_clouds_complete_unless_the_shell_would_interpret_them(complete, tmp_path):
    (tmp_path / "own.yaml").write_text("clouds: {production: {}, 'p$(id)': {}, test: {}}")

    assert complete("plan --os-cloud p", OS_CLIENT_CONFIG_FILE="own.yaml") == ["production"]


@pytest.mark.slow
def test_names_and_namespaces(complete, served):
    declare(served, [])
    tree = f"tree --kubeconfig {served.kubeconfig}"

    assert complete(f"{tree} -n op") == ["openstack"]
    assert complete(f"{tree} -n openstack idbackend ") == ["planetexpress"]
    assert complete(f"{tree} --namespace = openstack idbackend/p") == ["idbackend/planetexpress"]


@pytest.mark.slow
def test_silent_without_a_response(complete, tmp_path):
    assert complete("status -n ") == []

    with socket.create_server(("127.0.0.1", 0)) as silent:
        assert complete("status -n ", KUBECONFIG=str(kubeconfig_for(silent, tmp_path))) == []
