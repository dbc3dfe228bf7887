"""The `moorage version` command."""

import json
import platform
from typing import Final

import click

from moorage import __version__
from moorage.app.connection.cluster import Target
from moorage.cli.options import Output, output_option, target_options
from moorage.core.printable import printable

_SERVER_SECONDS: Final = 3


@click.command("version")
@click.option("--client", is_flag=True, help="Do not contact a server.")
@target_options
@output_option
def command(client: bool, target: Target, output: Output) -> None:
    """Print the versions of Moorage, Python and the operator.

    The operator is left out unless it is found within three seconds. `moorage doctor --installation` shows why.

    Example:  moorage version -o json
    """
    facts = {"moorage": __version__, "python": platform.python_version(), "system": platform.platform(terse=True)}
    if not client and (operator := _operator_version(target)):
        facts["operator"] = printable(operator)

    click.echo(json.dumps(facts) if output is Output.json else "\n".join(f"{k}: {v}" for k, v in facts.items()))


def _operator_version(target: Target) -> str | None:
    from moorage.app.connection.quick_query import quick_query
    from moorage.app.diagnostics.operator_version import running_operator

    return quick_query(target, lambda client, _: running_operator(client), _SERVER_SECONDS)
