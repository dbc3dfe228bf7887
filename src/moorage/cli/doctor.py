"""The `moorage doctor` command."""

from __future__ import annotations

import click

from moorage.cli.demo import DEMOS
from moorage.cli.options import Output, output_option


@click.command("doctor")
@click.argument("demo", type=click.Choice(DEMOS), required=False, help="Check for this demo instead of `moorage up`.")
@output_option
def command(demo: str | None, output: Output) -> None:
    """Check this machine for missing prerequisites.

    Checks what `moorage up` or a demo needs, and prints the command that installs the missing packages. Exits with
    status 1 if anything is missing.

    Example:  moorage doctor cinder
    """
    from moorage.app.machine.prerequisites import check_demo, check_machine, describe_missing, install_command
    from moorage.cli.output import print_json, print_table

    checks = check_demo(demo) if demo else check_machine()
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
        ready = f"Ready for `moorage {f'demo {demo}' if demo else 'up'}`."
        click.echo(f"\n{ready}" if ok else f"\nMissing:\n{describe_missing(checks)}")
    if not ok:
        raise click.exceptions.Exit(1)
