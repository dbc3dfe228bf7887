"""The `moorage doctor` command."""

import click

from moorage.app.connection.cluster import Target
from moorage.cli.demo import DEMOS
from moorage.cli.options import Output, context_option, kubeconfig_option, output_option
from moorage.core.printable import printable


@click.command("doctor")
@click.argument("demo", type=click.Choice(DEMOS), required=False, help="Check for this demo instead of `moorage up`.")
@click.option("--installation", is_flag=True, help="Check a running Moorage. Implied by --kubeconfig and --context.")
@kubeconfig_option
@context_option
@output_option
def command(demo: str | None, installation: bool, kubeconfig: str | None, context: str | None, output: Output) -> None:
    """Check this machine's prerequisites, or an installation.

    Checks what `moorage up` or a demo needs, and prints the command that installs the missing packages. Exits with
    status 1 if anything is missing. It also shows the age of each built-in image.

    With --installation, it checks the API server, the CRDs, the operator and its webhook instead, and that Argo CD or
    Flux cannot prune a namespace with data. This needs an administrator's kubeconfig, and changes nothing.

    Example:  moorage doctor cinder
    """
    from moorage.app.diagnostics.installation import check_installation
    from moorage.app.machine.prerequisites import (
        check_demo,
        check_machine,
        describe_missing,
        image_ages,
        install_command,
    )
    from moorage.cli.output import print_json, print_table

    if installation or kubeconfig or context:
        if demo:
            raise click.UsageError("Check either a demo or an installation")
        checks = check_installation(Target(kubeconfig, context))
        ready = "Moorage is installed and running."
        heading = "Failed"
    else:
        checks = check_demo(demo) if demo else [*check_machine(), *image_ages()]
        ready = f"Ready for `moorage {f'demo {demo}' if demo else 'up'}`."
        heading = "Missing"

    ok = all(check.ok for check in checks)
    if output is Output.json:
        items = [
            {"name": check.name, "ok": check.ok, "detail": check.detail}
            | ({} if check.ok else {"package": check.package, "fix": check.fix})
            for check in checks
        ]
        print_json({"ok": ok, "checks": items, "installCommand": install_command(checks)})
    else:
        if passed := [(check.name, "ok", check.detail) for check in checks if check.ok]:
            print_table(("CHECK", "STATUS", "DETAIL"), passed)
        click.echo(f"\n{ready}" if ok else f"\n{heading}:")
        for line in describe_missing(checks).splitlines():
            click.echo(printable(line))
    if not ok:
        raise click.exceptions.Exit(1)
