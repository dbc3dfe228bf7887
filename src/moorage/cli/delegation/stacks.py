"""`moorage delegation stacks`."""

from operator import itemgetter
from typing import TYPE_CHECKING

import click

from moorage.cli.options import output_option

from .options import print_records, with_cloud

if TYPE_CHECKING:
    from moorage.delegation.admin.cloud import Cloud

_DEFAULT_TRUSTEE = "heat"


@click.command()
@click.option("--service", default="Heat", help="Client ID or display name under which Heat is registered.")
@click.option(
    "--trustee", default=_DEFAULT_TRUSTEE, help="ID or name of the user in the [trustee] section of heat.conf."
)
@output_option
@with_cloud
def stacks(cloud: Cloud, service: str, trustee: str, output: str) -> None:
    """List the Heat stacks that need their trusts.

    These would lose roles under a grant, or cannot run under one. Suspended stacks, and those whose owner's roles lapse
    without a single sign-on, are listed too. Changes nothing. Needs an administrator's account that is
    scoped to a project, because Heat rejects the system scope.

    Example:  moorage delegation stacks -o json
    """
    from moorage.delegation.admin.ceiling import ceiling_of_service
    from moorage.delegation.admin.cloud import bulk_requests
    from moorage.delegation.admin.stacks import report, trusts_of
    from moorage.delegation.admin.trusts import read_trusts

    cloud.project_id()  # rejects any other scope
    ceiling = ceiling_of_service(cloud.find_service(service))
    fields = {"STACK": "stack_name", "ID": "stack_id", "PROJECT": "project_id", "OWNER": "owner"}
    columns = {title: itemgetter(field) for title, field in fields.items()}

    with bulk_requests("trusts and stacks could not be read, so the report is incomplete", "reading") as batch:
        every_trust = read_trusts(cloud, batch)
        trusts = trusts_of(cloud, every_trust, trustee, batch)
        if not trusts and trustee != _DEFAULT_TRUSTEE:  # that user may be deleted once no stack has a trust
            trusts = trusts_of(cloud, every_trust, cloud.lookup().user("--trustee", trustee), batch)
        if not trusts:
            click.echo(f"warning: --trustee: no trust has the trustee {trustee}, so no roles were compared", err=True)

        rows = report(cloud, trusts, ceiling, batch)
        print_records(rows, output, {**columns, "NOTES": lambda row: "; ".join(row["notes"])})
