"""The `moorage keystone quotas` command."""

import click

from moorage.cli.options import os_cloud_option
from moorage.cli.output import print_json, print_table
from moorage.core.printable import printable


@click.command("quotas", short_help="Show each project's use against its limits.")
@os_cloud_option
@click.option("--above", type=click.FloatRange(min=0), metavar="PERCENT", help="Show only the limits that are fuller.")
@click.option(
    "--output", "-o", type=click.Choice(["text", "json", "csv", "html"]), default="text", help="Output format."
)
def command(os_cloud: str | None, above: float | None, output: str) -> None:
    """Show each project's use of Cinder, Nova and Neutron against its limits.

    Lists the limits that are in use or differ from the cloud's default, with the fullest first. The command needs an
    administrator's token for a project, and changes nothing. It exits with status 3 if a service cannot be read.

    Example:  moorage keystone quotas --os-cloud production --above 80
    """
    import asyncio

    from moorage.app.keystone.quota_use import HEADER, read_use
    from moorage.app.review.tables import csv_text
    from moorage.openstack.clouds.credentials import open_cloud

    with open_cloud(os_cloud) as region:
        report = asyncio.run(read_use(region, above))

    rows = [row.cells for row in report.rows]
    if output == "json":
        print_json(report.to_wire())
    elif output == "html":
        click.echo("\n".join(report.html_lines()).encode())
    elif output == "csv":
        click.echo(csv_text(HEADER, rows, report.gaps).encode(), nl=False)
    else:
        if rows:
            print_table(HEADER, rows)
        for line in (report.summary, *(f"not seen: {gap.object}: {gap.reason}" for gap in report.gaps)):
            click.echo(printable(line))
    raise click.exceptions.Exit(3 if report.gaps else 0)
