"""The `moorage cinder explain-volume` command."""

import sys

import click

from moorage.cli.cinder.reading import compare_storage_option, open_collector, stuck_after_option
from moorage.cli.options import Output, os_cloud_option, output_option
from moorage.cli.output import print_report
from moorage.core.errors import InputError


@click.command("explain-volume", short_help="Say why a volume failed, is stuck or cannot be placed.")
@click.argument("volume", required=False, help="Name or ID of a volume, in any project.")
@os_cloud_option
@click.option("--type", "type_name", metavar="TYPE", help="Type of a new volume. Default: your project's default type.")
@click.option("--size", type=click.IntRange(min=1), metavar="GIB", help="Size of a new volume. Default: 1.")
@click.option("--availability-zone", metavar="ZONE", help="Availability zone of a new volume. Default: any.")
@compare_storage_option
@click.option(
    "--assume-stopped",
    is_flag=True,
    help="Confirm that the volume's operation no longer runs, for example because its service has restarted.",
)
@stuck_after_option
@output_option
def command(
    volume: str | None,
    os_cloud: str | None,
    type_name: str | None,
    size: int | None,
    availability_zone: str | None,
    compare_storage: bool,
    assume_stopped: bool,
    stuck_after: str,
    output: Output,
) -> None:
    """Say why a volume failed, is stuck or cannot be placed.

    Name a volume, or describe a new one with --type and --size. The command works with any Cinder, needs an
    administrator, and writes nothing. It exits with 1 if it finds a cause.

    Example:  moorage cinder explain-volume --os-cloud production --type fast --size 500
    """
    from moorage.cinder.audit.explain import explain_request, explain_volume

    describes_new_volume = any(option is not None for option in (type_name, size, availability_zone))
    if volume and describes_new_volume:
        raise InputError("VOLUME", "cannot be combined with --type, --size or --availability-zone", "Give only one")
    if not volume and not describes_new_volume:
        raise InputError("VOLUME", "is missing", "Name a volume, or describe a new one with --type and --size")
    if not volume and (compare_storage or assume_stopped):
        raise InputError("VOLUME", "is needed for --compare-storage and --assume-stopped", "Name a volume")

    with open_collector(os_cloud, stuck_after, quiet=not sys.stderr.isatty()) as collector:
        if volume:
            collector.snapshot.assumes_stopped = assume_stopped
            explanation = explain_volume(collector, volume, with_storage=compare_storage)
        else:
            explanation = explain_request(collector, type_name, size or 1, availability_zone or "")

    print_report(explanation, output)

    if explanation.causes:
        raise click.exceptions.Exit(1)
    if failure := collector.failure():
        raise failure
