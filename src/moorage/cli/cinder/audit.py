"""The `moorage cinder audit` command."""

import click

from moorage.cli.cinder.reading import compare_storage_option, open_collector, stuck_after_option
from moorage.cli.options import Output, fail_on_option, os_cloud_option, output_option
from moorage.cli.output import print_report


@click.command("audit", short_help="Find unusable types, pools and volumes in any Cinder.")
@os_cloud_option
@fail_on_option
@compare_storage_option
@stuck_after_option
@click.option("--quiet", "-q", is_flag=True, help="Do not show progress on standard error.")
@output_option
def command(
    os_cloud: str | None, fail_on: str, compare_storage: bool, stuck_after: str, quiet: bool, output: Output
) -> None:
    """Find unusable types, pools and volumes in any Cinder.

    Reports types that no pool can place, exhausted capacity, dead or disabled services, and stuck or stranded volumes.
    It also finds the data of deleted projects, and public types that reach a private backend.
    It needs an administrator and no cluster, and writes nothing.

    Example:  moorage cinder audit --os-cloud production
    """
    from moorage.cinder.audit.run import audit

    with open_collector(os_cloud, stuck_after, quiet=quiet) as collector:
        report = audit(collector, with_storage=compare_storage)

    print_report(report, output)

    if report.reaches(fail_on):
        raise click.exceptions.Exit(1)
    if failure := collector.failure():
        raise failure
