"""`moorage lint` and `moorage --help` start quickly because they import little."""

import json
import subprocess
import sys

import click
import pytest
from tests.examples import EXAMPLES

from moorage.cli import COMMANDS, build

EXAMPLE = EXAMPLES / "keystone-ldap"
HEAVY = (
    "aiohttp",
    "asyncio",
    "cryptography",
    "lxml",
    "uvicorn",
    "starlette",
    "sqlite3",
    "ssl",
    "rich",
    "structlog",
    "prometheus_client",
)
_LIST = """
import atexit, json, sys
from moorage.cli import main
atexit.register(lambda: print("\\n" + json.dumps(sorted(sys.modules))))
main()
"""


def _loaded(*arguments: str) -> set[str]:
    """The modules that a command has imported by the time it exits."""
    done = subprocess.run(
        [sys.executable, "-c", _LIST, *arguments], capture_output=True, text=True, check=True, timeout=60
    )
    return set(json.loads(done.stdout.splitlines()[-1]))


@pytest.mark.parametrize("file", ["10-secrets.yaml", "20-keystone.yaml", "30-backend.yaml", "../delegation/heat.yaml"])
def test_lint_imports_no_network_or_cryptography_library(file: str) -> None:
    assert not _loaded("lint", str(EXAMPLE / file)).intersection(HEAVY)


@pytest.mark.parametrize("example", ["keystone-oidc", "keystone-saml"])
def test_lint_of_an_example_imports_no_http_client(example: str) -> None:
    assert "aiohttp" not in _loaded("lint", str(EXAMPLES / example))


def test_lint_imports_only_the_kinds_in_the_files() -> None:
    loaded = _loaded("lint", str(EXAMPLE / "30-backend.yaml"))
    assert "moorage.keystone.types.backend" in loaded
    assert "moorage.keystone.types.service" not in loaded


def test_lint_imports_the_cel_type_checker_only_when_needed() -> None:
    assert "moorage.schema.cel.typecheck" not in _loaded("lint", str(EXAMPLE / "30-backend.yaml"))


@pytest.mark.parametrize("command", ["status", "status idbackend", "get all"])
def test_reading_commands_import_no_model(served, command: str) -> None:
    assert "pydantic" not in _loaded(*command.split(), "--kubeconfig", str(served.kubeconfig))


def test_plan_imports_no_other_system() -> None:
    modules = ("cli.plan", "cli.state", "app.plan.simulation", "app.state.session", "app.plan.stand_ins")
    script = f"import sys, {', '.join(f'moorage.{name}' for name in modules)}; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", script], text=True, timeout=120).split()

    assert [name for name in loaded if name.startswith(("moorage.cinder.types", "moorage.pocketid.types"))] == []


def test_help_imports_no_resource_types() -> None:
    loaded = _loaded("--help")
    assert not loaded.intersection((*HEAVY, "pydantic_core", "yaml", "moorage.schema", "moorage.keystone"))


def test_command_table_matches_the_commands_help() -> None:
    """The table repeats each summary so that `--help` need not import the commands."""
    tree = build()
    found = {name: tree.get_command(click.Context(tree), name) for name in COMMANDS}
    summaries = {
        name: ((command and command.help) or "").split("\n\n")[0].replace("\n", " ") for name, command in found.items()
    }
    assert summaries == {name: summary for name, (_, summary) in COMMANDS.items()}


def test_only_the_named_command_is_imported() -> None:
    assert not {name for name in _loaded("--help") if name.startswith("moorage.cli.")}
    assert "moorage.cli.version" in _loaded("--debug", "version", "--client")
    assert "moorage.cli.status" not in _loaded("--help", "status")
