"""The `moorage keystone review` command."""

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from moorage.app.connection.cluster import Target
from moorage.cli.manifest_input import filename_option, read_manifests
from moorage.cli.options import delegation_endpoint_option, os_cloud_option
from moorage.cli.output import print_table
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.keystone.review.model import Review

_TIMEOUT: Final = 120


@click.command("review", short_help="List who has which role in any Keystone, and why.")
@os_cloud_option
@filename_option
@click.option("--old", type=click.Path(path_type=Path), metavar="FILE", help="Compare with this earlier JSON report.")
@click.option("--project", default="", metavar="NAME", help="Show only the roles on this project.")
@click.option("--domain", default="", metavar="NAME", help="Show only the roles on this domain and its projects.")
@click.option("--user", default="", metavar="NAME", help="Show only the access of this user.")
@click.option("--role", default="", metavar="NAME", help="Show only this role.")
@delegation_endpoint_option
@click.option(
    "--output", "-o", type=click.Choice(["text", "json", "csv", "html"]), default="text", help="Output format."
)
def command(
    os_cloud: str | None, filenames: tuple[str, ...], old: Path | None, endpoint: str | None, output: str, **names: str
) -> None:
    """List everyone's access to any Keystone, and why they have it.

    Each row has a person, a role, a scope and its source. With manifests, it also has the file and line that declare
    the role. Application credentials, EC2 credentials, trusts and grants are included. The command needs a system
    reader, and changes nothing.

    Exits with status 2 or 3 if it could not see everything, and then lists what it missed.

    Example:  moorage keystone review --os-cloud auditor -f cloud
    """
    from moorage.app.review.locations import Locations
    from moorage.app.review.run import review_access
    from moorage.app.review.stored import read_review
    from moorage.keystone.review.model import Filters
    from moorage.openstack.audit.findings import failure_of
    from moorage.openstack.clouds.credentials import open_cloud

    earlier = read_review(old) if old else None
    manifests = read_manifests(filenames, Target(None, None, "default")).manifests if filenames else []
    locations = Locations(manifests)

    with open_cloud(os_cloud, _TIMEOUT) as region:
        review = review_access(region, endpoint, locations, Filters(**names), earlier)
    _print(review, output)

    gaps = [gap._replace(id="forbidden") if gap.id == "filtered" else gap for gap in review.gaps]
    if incomplete := failure_of(gaps, "Log in with the password of a system reader, in system scope"):
        raise incomplete


def _print(review: Review, output: str) -> None:
    from moorage.app.review import stored, tables

    if output == "json":
        sys.stdout.writelines(f"{line}\n" for line in stored.json_lines(review))
    elif output == "html":
        click.echo(tables.page(review), nl=False)
    elif output == "csv":
        click.echo(tables.csv_text(*tables.table(review), review.gaps).encode(), nl=False)
    else:
        _print_text(review)


def _print_text(review: Review) -> None:
    from moorage.app.review import tables

    header, rows = tables.table(review)
    unused = {"FIRST SEEN"} if review.changes is None else set()
    shown = [index for index, name in enumerate(header) if name not in unused and any(row[index] for row in rows)]
    if rows:
        print_table(tuple(header[index] for index in shown), [tuple(row[index] for index in shown) for row in rows])
        click.echo()

    click.echo(printable(tables.summary(review)))
    if review.gaps:
        click.echo("\nNOT SEEN")
    for gap in review.gaps:
        click.echo(printable(f"  {gap.object}: {gap.reason}"))
