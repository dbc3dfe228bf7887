"""`moorage delegation trusts`."""

from operator import itemgetter
from typing import TYPE_CHECKING

import click

from moorage.cli.options import output_option

from .options import print_records, with_cloud

if TYPE_CHECKING:
    from moorage.delegation.admin.cloud import Cloud


@click.command()
@click.option(
    "--map",
    "mappings",
    multiple=True,
    metavar="TRUSTEE=SERVICE",
    help="The service (client ID or display name) that replaces a trustee (user ID or name). Repeatable.",
)
@output_option
@with_cloud
def trusts(cloud: Cloud, mappings: tuple[str, ...], output: str) -> None:
    """Report trusts and the grants that would replace them.

    Changes nothing. Needs an account that may list all trusts, such as a system reader.

    Example:  moorage delegation trusts -o json
    """
    from moorage.delegation.admin.cloud import bulk_requests
    from moorage.delegation.admin.trusts import report

    if not all("=" in mapping for mapping in mappings):
        raise click.BadParameter("write TRUSTEE=SERVICE", param_hint="--map")
    pairs = (mapping.split("=", 1) for mapping in mappings)
    services = {cloud.lookup().user("--map", trustee): cloud.find_service(name) for trustee, name in pairs}
    fields = {
        "TRUST": "trust_id",
        "GRANTOR": "grantor_user_id",
        "TRUSTEE": "trustee",
        "PROJECT": "project_id",
        "ROLES": "roles",
        "SERVICE": "service",
    }
    columns = {title: itemgetter(field) for title, field in fields.items()}

    with bulk_requests("trusts could not be read, so the report is incomplete", "reading trusts") as batch:
        rows = report(cloud, services, batch)
        for user_id in sorted(services.keys() - {row["trustee_user_id"] for row in rows}):
            click.echo(f"warning: --map: no trust has the trustee {user_id}", err=True)
        print_records(rows, output, {**columns, "NOTES": lambda row: "; ".join(row["notes"])})
