"""The `moorage keystone` commands, with one module per subcommand."""

from __future__ import annotations

import click


@click.group("keystone", no_args_is_help=True)
def command() -> None:
    """Use and administer a Keystone."""
