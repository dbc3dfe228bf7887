"""The `moorage plan` command."""

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import Target, with_client
from moorage.cli import completers
from moorage.cli.loading import long_imports
from moorage.cli.manifest_input import all_paths, filename_option, optional_paths_argument, read_manifests
from moorage.cli.options import (
    Output,
    allowed_networks,
    allowed_networks_option,
    context_option,
    namespace_option,
    os_cloud_option,
)
from moorage.cli.output import print_report
from moorage.cli.state import check_state_options, current_option, out_option, prune_option, read_current, state_option

if TYPE_CHECKING:
    from moorage.app.plan.report import PlanReport
    from moorage.app.plan.resources import Resources
    from moorage.kube.client import Client


@click.command("plan")
@optional_paths_argument
@filename_option
@os_cloud_option
@click.option("--delete", is_flag=True, help="Plan the deletion of the manifests' backends and projects.")
@click.option(
    "--old",
    multiple=True,
    metavar="PATH",
    help="The manifests before an edit, such as those of the default branch. Repeatable.",
    shell_complete=completers.paths,
)
@click.option("--allow-expired", is_flag=True, help="Exit with status 0 if the only changes end expired roles.")
@current_option
@click.option(
    "--kubeconfig",
    help="Also read Moorage's stored resources and Secrets from this cluster.",
    shell_complete=completers.paths,
)
@context_option
@state_option
@out_option
@prune_option
@namespace_option
@allowed_networks_option
@click.option(
    "--output",
    "-o",
    type=click.Choice([*(item.value for item in Output), "markdown"]),
    default="text",
    help="Output format. Use markdown for a pull request's comment.",
)
def command(
    paths: tuple[str, ...],
    filenames: tuple[str, ...],
    os_cloud: str | None,
    delete: bool,
    old: tuple[str, ...],
    allow_expired: bool,
    current: tuple[Path, ...],
    kubeconfig: str | None,
    context: str | None,
    state: Path | None,
    out: Path | None,
    prune: bool,
    namespace: str | None,
    federation_metadata_allow_cidrs: str,
    output: str,
) -> None:
    """Show what manifests would change in a Keystone.

    Use `plan` for the backends and projects of an ExternalKeystone, to compare manifests with what that cloud has. Use
    `diff` to compare them with the objects that Moorage has stored on a cluster or one machine.

    For a Keystone that Moorage deploys, name the previous manifests with --old. The plan then needs no cluster, treats
    backends and projects that only --old has as deleted, and counts the affected users.

    With both --state and --old, the plan is that of a merge request. It lists apart the changes and the faults that the
    old manifests have too, and those do not count for the exit status. An edit that only removes access always passes.

    Marks the changes that may widen access, cut access or change user IDs. It writes nothing, and uses a cluster only
    with --kubeconfig or --context. A system reader can plan, but only an administrator sees the quotas in the cloud.

    Exits with status 0 if nothing would change, 4 if something would, 1 if a backend would be held back or blocked,
    and 3 if Keystone or the files in use could not be read.

    Example:  moorage plan cloud --os-cloud production
    """
    with long_imports():
        import asyncio

        from moorage.app.plan.affected_users import affected_users
        from moorage.app.plan.deployed import plan_commit
        from moorage.app.plan.resources import load, refuse_other_systems
        from moorage.app.plan.simulation import simulate
        from moorage.app.plan.stand_ins import with_stand_ins
        from moorage.app.state.cloud import Cloud
        from moorage.openstack.clouds.credentials import open_cloud
        from moorage.runtime import logs
        from moorage.runtime.manifests.notes import Blocked
        from moorage.runtime.manifests.team_files import team_path

    check_state_options("out", "prune")
    if old and (delete or current or kubeconfig or context):
        raise click.UsageError("--old cannot be combined with --delete, --current, --kubeconfig or --context")

    logs.configure_for_command()
    target = Target(kubeconfig, context, namespace if kubeconfig or context else namespace or "default")
    paths = all_paths(filenames, paths)
    manifests, skipped, _ = read_manifests(paths, target)
    previous, skipped_before, _ = read_manifests(old, target) if old else ([], [], [])
    if not (prune or old):
        refuse_other_systems(manifests)

    allowed = allowed_networks(federation_metadata_allow_cidrs)
    add_installed_files = read_current(current)

    def complete(resources: Resources) -> Resources:
        """Add the installed files, and stand-ins for missing Secrets unless the plan is for a cluster.

        A Secret that a cluster lacks would really block its backend, so it gets no stand-in.
        """
        resources = add_installed_files(resources)
        return resources if kubeconfig or context else with_stand_ins(resources)

    with open_cloud(os_cloud) as region:
        cloud = Cloud(region)

        async def work(client: Client | None, where: str) -> PlanReport:
            resources = await load(manifests, cloud.url, client, where, delete=delete)
            return await simulate(complete(resources), cloud, allowed)

        if state:
            from moorage.app.state.declare import Request
            from moorage.app.state.session import Session

            request = Request(manifests, namespace or "default", delete, prune, skipped, paths)
            session = Session(state, out, cloud, request, allowed)
            report = asyncio.run(session.plan(complete))
            if old:
                earlier = replace(request, manifests=previous, skipped=skipped_before, paths=old)
                report = asyncio.run(session.since(earlier, report, complete))
        elif old:
            blocked = {team_path(note.file, paths) for note in skipped if isinstance(note, Blocked)}
            manifests += [
                item for item in previous if team_path(item.file, old) in blocked
            ]  # or they would look deleted
            report = asyncio.run(plan_commit(previous, manifests, namespace or "default", cloud, allowed))
            report = replace(report, affected=affected_users(report.changes, cloud.api))
        elif kubeconfig or context:
            report = with_client(target, work)
        else:
            report = asyncio.run(work(None, namespace or "default"))

    if output == "markdown":
        click.echo(report.to_markdown())
    else:
        print_report(report, Output(output))
    raise click.exceptions.Exit(_exit_status(report, allow_expired=allow_expired))


def _exit_status(report: PlanReport, *, allow_expired: bool) -> int:
    if report.has_failed_reads:
        return 3
    if report.obstacles:
        return 1
    if any(not (allow_expired and change.is_expiry) for change in report.changes):
        return 4
    return 3 if report.may_hide_changes else 0
