"""The `moorage cinder move-volumes` command."""

from functools import partial
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import Target, with_client
from moorage.cli.manage import start_timeout_option
from moorage.cli.options import namespace_option, positive_seconds, target_options
from moorage.cli.output import confirm, print_note, print_warning
from moorage.core.errors import RefusedError
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.app.jobs.move_volumes import Move, MoveReport


@click.command("move-volumes", short_help="Assign the volumes of a dead host to a backend.")
@click.option("--from-host", required=True, metavar="HOST", help="The old host, such as rbd:volumes@rbd-1.")
@click.option("--to-backend", required=True, metavar="NAME", help="The CinderBackend that has their storage.")
@click.option("--partial", "allow_partial", is_flag=True, help="Move the volumes that can move, and leave the others.")
@click.option("--dry-run", is_flag=True, help="Show the preview, and change nothing.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@start_timeout_option
@namespace_option
@target_options
def command(
    from_host: str, to_backend: str, allow_partial: bool, dry_run: bool, yes: bool, start_timeout: str, target: Target
) -> None:
    """Assign the volumes of a dead host to a backend, and remove the dead service.

    Use it after adopting a database or renaming a backend. It changes only the database, and copies no data. It
    exits with status 1 if the old service is alive, or if the backend's storage lacks a volume's image.

    Example:  moorage cinder move-volumes -n openstack --from-host rbd:volumes@rbd-1 --to-backend rbd-1
    """
    from moorage.app.jobs.move_volumes import Move

    move = Move(from_host, to_backend, positive_seconds("--start-timeout", start_timeout))

    report = with_client(target, move.preview)
    _print_preview(move, report)
    if report.staying and not (allow_partial and report.volumes):
        problem = f"{report.staying} of {report.staying + report.volumes} volumes cannot move, so nothing was changed"
        fix = "Check that the backend has the old host's pool or export"
        raise RefusedError("--to-backend", problem, f"{fix}, or pass --partial" if report.volumes else fix)

    if dry_run:
        return
    if not yes:
        confirm("Apply these changes?")

    with_client(target, partial(move.apply, report))
    click.echo("applied")
    if report.volumes:
        print_note("the scheduler counts these volumes towards the backend's capacity after the backend's next restart")


def _print_preview(move: Move, report: MoveReport) -> None:
    lines = [
        f"from host {move.source} to CinderBackend {move.backend}",
        f"  volumes to move: {report.volumes} ({report.gib} GiB, {report.attached} attached)",
        f"  services to remove: {', '.join(report.services) or 'none'}",
    ]
    if report.staying:
        lines += [f"  volumes that cannot move: {report.staying}", *(f"    {item}" for item in report.obstacles)]

    for line in lines:
        click.echo(printable(line))
    for warning in report.warnings:
        print_warning(warning)
