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
    quotas,
    review,
    saml_metadata,
)


@click.group("keystone", no_args_is_help=True)
def command() -> None:
    """Use, audit, import or administer a Keystone.

    Example:  moorage keystone import keystone.corp.conf --out corp
    """


_MODULES = (
    audit,
    credentials,
    explain_login,
    import_,
    import_projects,
    manage,
    offboard,
    quotas,
    review,
    saml_metadata,
)
for module in _MODULES:
    command.add_command(module.command)
