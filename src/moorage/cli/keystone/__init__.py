"""The `moorage keystone` commands, with one module per subcommand."""

import click

from moorage.cli.keystone import (
    audit,
    credentials,
    explain_login,
    import_,
    import_projects,
    manage,
    offboard,
    review,
    saml_metadata,
)


@click.group("keystone", no_args_is_help=True)
def command() -> None:
    """Use, audit, import or administer a Keystone.

    Example:  moorage keystone import keystone.corp.conf --out corp
    """


command.add_command(audit.command)
command.add_command(credentials.command)
command.add_command(explain_login.command)
command.add_command(import_.command)
command.add_command(import_projects.command)
command.add_command(manage.command)
command.add_command(offboard.command)
command.add_command(review.command)
command.add_command(saml_metadata.command)
