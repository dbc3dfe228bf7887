"""The `moorage cinder` commands, with one module per subcommand."""

import click

from moorage.cli.cinder import audit, explain_volume, manage, move_volumes


@click.group("cinder", no_args_is_help=True)
def command() -> None:
    """Audit or administer a Cinder, or explain a failed volume.

    Example:  moorage cinder audit --os-cloud production
    """


command.add_command(audit.command)
command.add_command(explain_volume.command)
command.add_command(manage.command)
command.add_command(move_volumes.command)
