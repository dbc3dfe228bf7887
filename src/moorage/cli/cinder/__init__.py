"""The `moorage cinder` commands, with one module per subcommand."""

from __future__ import annotations

import click

from moorage.cli.cinder import manage


@click.group("cinder", no_args_is_help=True)
def command() -> None:
    """Audit or administer a Cinder, or explain a failed volume.

    Example:  moorage cinder manage -n openstack -- service list
    """


command.add_command(manage.command)
