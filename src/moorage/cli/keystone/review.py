"""The `moorage keystone review` command."""

import os
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from moorage.app.connection.cluster import Target
from moorage.cli.manifest_input import filename_option, read_manifests
from moorage.cli.options import delegation_endpoint_option, os_cloud_option
from moorage.cli.output import print_stderr, print_table
from moorage.core.errors import InputError
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.app.review.decisions import Signing
    from moorage.app.review.locations import Locations
    from moorage.keystone.review.model import Review

_TIMEOUT: Final = 120
_PATH: Final = click.Path(path_type=Path)


@click.command("review", short_help="List who has which role in any Keystone, and why.")
@os_cloud_option
@filename_option
@click.option("--old", type=_PATH, metavar="PATH", help="Compare with this earlier JSON report, or folder of --out.")
@click.option("--out", type=_PATH, metavar="FOLDER", help="Write the files in which each team's lead decides.")
@click.option("--verify", type=_PATH, metavar="FOLDER", help="Check that those files are signed, and in effect.")
@click.option("--project", default="", metavar="NAME", help="Show only the roles on this project.")
@click.option("--domain", default="", metavar="NAME", help="Show only the roles on this domain and its projects.")
@click.option("--user", default="", metavar="NAME", help="Show only the access of this user.")
@click.option("--role", default="", metavar="NAME", help="Show only this role.")
@delegation_endpoint_option
@click.option(
    "--output", "-o", type=click.Choice(["text", "json", "csv", "html"]), default="text", help="Output format."
)
def command(
    os_cloud: str | None,
    filenames: tuple[str, ...],
    old: Path | None,
    out: Path | None,
    verify: Path | None,
    endpoint: str | None,
    output: str,
    **names: str,
) -> None:
    """List everyone's access to any Keystone, and why they have it.

    Each row has a person, a role, a scope and its source. With manifests, it also has the file and line that declare
    the role. Application credentials, EC2 credentials, trusts and grants are included. The command needs a system
    reader, and changes nothing.

    Exits with status 2 or 3 if it could not see everything, and then lists what it missed. With --verify, it exits
    with status 1 while a decision is missing, or while someone who was marked for removal may still have the access.

    Example:  moorage keystone review --os-cloud auditor -f cloud
    """
    from moorage.app.review import decisions
    from moorage.app.review.coverage import commit_of
    from moorage.app.review.locations import Locations
    from moorage.app.review.run import review_access
    from moorage.app.review.stored import read_review
    from moorage.keystone.review.model import Coverage, Filters
    from moorage.openstack.audit.findings import failure_of
    from moorage.openstack.clouds.credentials import open_cloud

    if verify and (old or out or output != "text" or any(names.values())):
        raise InputError(
            "--verify", "checks the review as it was written", "Leave out --old, --out, -o and the filters"
        )
    if out:
        decisions.check_folder(out)

    signing = decisions.read_folder(verify) if verify else None
    earlier = signing.review if signing else read_review(old) if old else None
    filters = signing.review.filters if signing else Filters(**names)

    manifests = read_manifests(filenames, Target(None, None, "default")).manifests if filenames else []
    locations = Locations(manifests)
    coverage = Coverage(manifests=", ".join(filenames), commit=commit_of(filenames)) if manifests else Coverage()

    with open_cloud(os_cloud, _TIMEOUT) as region:
        coverage = coverage._replace(cloud=os_cloud or os.environ.get("OS_CLOUD", ""))
        review = review_access(region, endpoint, locations, filters, earlier, coverage)

    if verify and signing:
        raise click.exceptions.Exit(_verify(verify, signing, review, locations))

    if out and review.has_failed_reads:
        print_stderr(f"wrote nothing to {out}, because the leads would sign a partial list")
    elif out:
        for path in decisions.write_folder(out, review, locations):
            print_stderr(f"wrote {path}")
    _print(review, output, has_table=not out)

    gaps = [gap._replace(id="forbidden") if gap.id == "filtered" else gap for gap in review.gaps]
    if incomplete := failure_of(gaps, "Log in with the password of a system reader, in system scope"):
        raise incomplete


def _print(review: Review, output: str, *, has_table: bool) -> None:
    from moorage.app.review import stored, tables
    from moorage.app.review.coverage import covered, summary
    from moorage.app.review.page import page

    if output == "json":
        sys.stdout.writelines(f"{line}\n" for line in stored.json_lines(review))
    elif output == "html":
        click.echo(page(review).encode(), nl=False)
    elif output == "csv":
        about = covered(review) | {"Summary": summary(review)}
        click.echo(tables.csv_text(*tables.table(review), review.gaps, about).encode(), nl=False)
    else:
        if has_table:
            _print_table(review)
        click.echo(printable(f"{review.url}: {summary(review)}"))
        _print_coverage(review)


def _print_table(review: Review) -> None:
    from moorage.app.review import tables

    header, rows = tables.table(review)
    unused = {"CONTACT"} if review.changes else {"CONTACT", "FIRST SEEN"}
    shown = [index for index, name in enumerate(header) if name not in unused and any(row[index] for row in rows)]
    if rows:
        print_table(tuple(header[index] for index in shown), [tuple(row[index] for index in shown) for row in rows])
        click.echo()


def _print_coverage(review: Review) -> None:
    from moorage.app.review.coverage import covered

    for name, text in covered(review).items():
        click.echo(printable(f"  {name}: {text}"))
    _print_section("NOT SEEN", [f"{gap.object}: {gap.reason}" for gap in review.gaps])


def _print_section(title: str, lines: Sequence[str]) -> None:
    if lines:
        click.echo(f"\n{title}")
    for line in lines:
        click.echo(printable(f"  {line}"))


def _verify(folder: Path, signing: Signing, now: Review, locations: Locations) -> int:
    """Print the verdict, and return the exit status."""
    from moorage.app.review.tables import changed_rows
    from moorage.app.review.verification import Verifier
    from moorage.keystone.review.folding import people_in, without_implied

    verdict = Verifier(folder, signing, now, locations).verify()
    marks = {"gained": "", "newly seen": ", which may be older"}
    unsigned = [(kind, row) for kind, row in changed_rows(now, without_implied) if kind in marks]
    gains = [f"{row.person}: {row.role.name} on {row.scope} ({row.reason}){marks[kind]}" for kind, row in unsigned]

    counts = ", ".join(f"{count} {decision}" for decision, count in sorted(verdict.decisions.items()))
    parts = [f"not verified, open points: {len(verdict.problems)}" if verdict.problems else "verified"]
    parts.append(f"decisions: {counts or 'none'}")
    if unsigned:
        administrators = people_in(row for _, row in unsigned if row.is_admin)
        parts.append(
            f"new and not signed: {people_in(row for _, row in unsigned)} ({administrators} with the role admin)"
        )
    if now.gaps:
        parts.append("the review is incomplete")

    click.echo(printable(f"{folder}: {'; '.join(parts)}"))
    _print_coverage(now)
    _print_section(f"GAINED SINCE {signing.review.date}, AND NOT SIGNED", gains)
    _print_section("REMOVED ON A LEAD'S WORD, WHICH KEYSTONE CANNOT CONFIRM", verdict.attested)
    _print_section("OPEN", verdict.problems)
    return 1 if verdict.problems else 0
