"""Generate the reference of the `openstack` plugin's commands and of moorage-agent."""

import argparse
import runpy
import tomllib
from collections.abc import Iterable, Iterator
from pathlib import Path
from pkgutil import resolve_name

PACKAGES = Path(__file__).parents[2] / "packages"
AGENT = PACKAGES / "moorage-agent/moorage_agent.py"
PLUGIN = PACKAGES / "moorage-auth/pyproject.toml"
INTRODUCTION = """\
The `openstack` commands need [`moorage-auth[cli]`](installation.md#install-moorage-auth), and take the usual output options.
`NAME@DOMAIN` selects among users or projects of the same name. Filters also find a deleted user or project that still has grants.
"""


def page() -> Iterator[str]:
    yield "# The openstack plugin and the agent\n"
    yield INTRODUCTION

    entry_points = tomllib.loads(PLUGIN.read_text())["project"]["entry-points"]["openstack.delegation.v4"]
    for name, target in entry_points.items():
        yield from _plugin_command(f"openstack {name.replace('_', ' ')}", resolve_name(target))

    agent = runpy.run_path(str(AGENT))["build_parser"]()
    yield f"## {agent.prog}\n"
    yield f"{agent.description} {agent.epilog}\n"
    yield f"```\n{agent.format_usage()}```\n"
    yield _table(action for action in agent._actions if action.dest != "help")


def _plugin_command(name: str, command: type) -> Iterator[str]:
    instance = command(None, None)
    parser = instance.get_parser(name)
    inherited = {action.dest for action in super(command, instance).get_parser(name)._actions}

    yield f"## {name}\n"
    yield f"{parser.description.rstrip('.')}.\n"
    yield _table(action for action in parser._actions if action.dest not in inherited)


def _table(actions: Iterable[argparse.Action]) -> str:
    """The layout of argparse's own help depends on the version of Python, so it cannot be committed."""
    rows = ["| Argument | Meaning |", "|---|---|"]
    for action in actions:
        value = [] if action.nargs == 0 else [action.metavar or action.dest.upper()]
        meaning = (action.help % vars(action)).replace("<", "&lt;")
        required = " (required)" if action.required and action.option_strings else ""
        rows.append(f"| `{' '.join([*action.option_strings, *value])}` | {meaning[0].upper()}{meaning[1:]}{required} |")
    return "\n".join(rows) + "\n"
