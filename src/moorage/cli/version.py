"""The `moorage version` command."""

from __future__ import annotations

import json
import platform

import click

from moorage.cli.options import (
    Output,
    output_option,
)


@click.command("version")
@output_option
def command(output: Output) -> None:
    """Print the versions of Moorage and Python.

    Example:  moorage version -o json
    """
    from moorage import __version__

    facts = {"moorage": __version__, "python": platform.python_version(), "system": platform.platform(terse=True)}
    click.echo(json.dumps(facts) if output is Output.json else "\n".join(f"{k}: {v}" for k, v in facts.items()))
