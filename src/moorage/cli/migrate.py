"""The `moorage migrate` commands."""

import click

from moorage.app.connection.cluster import Target, with_client
from moorage.cli import completers
from moorage.cli.options import Output, all_namespaces_option, context_option, kubeconfig_option, output_option
from moorage.cli.output import check_summary, print_json
from moorage.core.printable import printable


@click.group("migrate")
def command() -> None:
    """Prepare the switch from another operator.

    Example:  moorage migrate check
    """


@command.command("check")
@output_option
@click.option(
    "--namespace",
    "-n",
    help="Check only this namespace. Default: all, because CRDs apply to all.",
    shell_complete=completers.namespaces,
)
@all_namespaces_option
@kubeconfig_option
@context_option
def check(output: Output, namespace: str | None, everywhere: bool, kubeconfig: str | None, context: str | None) -> None:
    """Name what Moorage's CRDs would prune or refuse. Changes nothing.

    Run it before you apply Moorage's CRDs over those of another operator. It lists the live objects in Moorage's API
    groups and reports unknown fields in spec and status, admission errors and warnings, and kinds and versions that
    Moorage does not handle. Exits with status 1 if anything would be lost or refused.

    Example:  moorage migrate check -o json
    """
    from moorage.app.diagnostics import migrate

    report = with_client(Target(kubeconfig, context, namespace, everywhere or not namespace), migrate.check)
    if output is Output.json:
        print_json(report.to_wire())
    else:
        for item in report.findings:
            name = f"{item.namespace}/{item.name}" if item.namespace else item.name
            click.echo(printable(f"{item.kind} {name}: {item.severity}: {item.message}"))
        errors = sum(item.severity == "error" for item in report.findings)
        click.echo(check_summary(report.objects, errors, len(report.findings) - errors))
    raise click.exceptions.Exit(0 if report.safe else 1)
