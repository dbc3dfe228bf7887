"""Help texts, --version and shell completion."""

import os
import subprocess
import sys
from pathlib import Path

import click
import pytest
from tests.cli.harness import all_commands

from moorage import __version__
from moorage.cli import build


def groups(group, parent=None):
    context = click.Context(group, parent, info_name=group.name, terminal_width=78)  # click's width at 80 columns
    commands = {name: group.get_command(context, name) for name in group.list_commands(context)}
    yield context, commands
    for command in commands.values():
        if isinstance(command, click.Group):
            yield from groups(command, context)


def test_no_summary_is_cut_off_at_80_columns():
    cut = []
    for context, commands in groups(build()):
        listing = context.get_help().partition("Commands:")[2]
        for name, command in commands.items():
            if not command.hidden and command.get_short_help_str(1000) not in listing:
                cut.append(f"{context.command_path} {name}")
    assert cut == []


def test_version(moorage):
    assert moorage("--version").stdout == f"moorage {__version__}\n"


@pytest.mark.parametrize("shell", ["zsh", "fish"])
def test_a_completion_script_calls_moorage(moorage, shell):
    assert f"_MOORAGE_COMPLETE={shell}_complete" in moorage("completion", shell).stdout


@pytest.mark.parametrize(("words", "want"), [("app", "apply"), ("logs --fo", "--follow"), ("mapping t", "test")])
def test_bash_completes_commands_and_options(moorage, words, want):
    script = moorage("completion", "bash").stdout
    script += f'\nCOMP_WORDS=(moorage {words}); COMP_CWORD={len(words.split())}; _moorage_completion moorage; echo "${{COMPREPLY[@]}}"'
    env = os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
    assert subprocess.run(["bash", "-c", script], env=env, capture_output=True, text=True).stdout.split() == [want]


@pytest.mark.parametrize(
    ("typed", "meant"),
    [("stauts", "status"), ("audit", "keystone audit"), ("check", "doctor --installation"), ("describe", "tree")],
)
def test_an_unknown_command_gets_a_suggestion(moorage, typed, meant):
    done = moorage(typed)
    assert done.returncode == 2
    assert f"'{meant}'" in done.stderr


def test_help_has_groups_and_needs_no_checkout():
    contexts = [context for context, _ in groups(build())]
    assert "One-Machine Commands:" in contexts[0].get_help()
    assert "audit" in contexts[0].get_help()

    texts = [command.help or "" for _, commands in groups(build()) for command in commands.values()]
    assert not [text for text in (contexts[0].get_help(), *texts) if "examples/" in text]


def test_examples_are_not_wrapped():
    for context in all_commands():
        for line in context.command.help.splitlines():
            if "Example:" in line:
                assert line.strip() in context.get_help()


def test_help_command(moorage):
    assert moorage("help", "secret", "create").stdout == moorage("secret", "create", "--help").stdout


@pytest.mark.parametrize(
    "line",
    [
        "-n openstack --kubeconfig chosen get pods",
        "--kubeconfig=chosen secret create a --from-literal a=b",
        "--kubeconfig other get pods --kubeconfig chosen",
        "get pods --debug --kubeconfig chosen",
    ],
)
def test_global_options_on_either_side(moorage, line):
    assert "chosen: kubeconfig not found" in moorage(*line.split()).stderr
