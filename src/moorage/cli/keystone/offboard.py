"""The `moorage keystone offboard` command."""

import click

from moorage.cli.options import Output, delegation_endpoint_option, os_cloud_option, output_option
from moorage.cli.output import confirm, print_json, print_warning


@click.command("offboard", short_help="List and revoke all access of one user of any Keystone.")
@click.argument("user")
@click.option("--domain", help="Name or ID of the user's domain. Without it, every domain is searched, with a warning.")
@os_cloud_option
@delegation_endpoint_option
@click.option(
    "--allow-service-account", is_flag=True, help="Offboard a service account or the bootstrap administrator."
)
@click.option("--dry-run", is_flag=True, help="List the access, and change nothing.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@output_option
def command(
    user: str,
    domain: str | None,
    os_cloud: str | None,
    endpoint: str | None,
    allow_service_account: bool,
    dry_run: bool,
    yes: bool,
    output: Output,
) -> None:
    """List and revoke all access of one user of any Keystone.

    USER is a name or an ID. The command lists roles, credentials, trusts and grants, and the stacks and workloads that
    depend on them. After confirmation it disables the user, and checks the result. It deletes the access that would
    still work, or that a later directory user of the same name would inherit. It exits with status 1 if anything could
    not be read or revoked. It needs an administrator, and no cluster.

    Example:  moorage keystone offboard alice --domain corp --dry-run
    """
    from moorage.app.offboarding.run import Offboarding
    from moorage.keystone.offboarding.decide import has_changes
    from moorage.openstack.clouds.credentials import open_cloud

    as_json = output is Output.json
    with open_cloud(os_cloud) as region:
        offboarding = Offboarding(region, endpoint, os_cloud=os_cloud, allow_service_account=allow_service_account)
        report = offboarding.plan(user, domain)

        # The plan is the only record of what an interrupted run deleted, so it is printed with JSON output too.
        if not (as_json and dry_run):
            click.echo(report.plan_text(), err=as_json)
        for warning in report.warnings:
            print_warning(warning)

        if not (dry_run or report.refusal):
            if has_changes(report.before) and not yes:
                confirm("Revoke this access?")
            report = offboarding.apply(report)

    if as_json:
        print_json(report.to_wire(), ascii_only=True)
    elif report.refusal:
        raise report.refusal
    elif not dry_run:
        click.echo(report.result_text())

    succeeded = not (report.gaps or report.refusal) if dry_run else report.is_complete
    raise click.exceptions.Exit(0 if succeeded else 1)
