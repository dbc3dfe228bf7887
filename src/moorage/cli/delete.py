"""The `moorage delete` command."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import resource_named, with_client
from moorage.app.connection.selection import Selection, missing
from moorage.cli.options import positive_seconds
from moorage.cli.output import print_stderr
from moorage.cli.selection import resource_arguments
from moorage.cli.state import StateOptions, change_cloud, state_options
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("delete")
@resource_arguments()
@click.option("--dry-run", is_flag=True, help="List what would be deleted and kept, and change nothing.")
@click.option("--no-wait", is_flag=True, help="Wait only where a later deletion would break a finalizer.")
@click.option("--timeout", default="5m", help="How long to wait in total.")
@state_options
def command(selection: Selection, dry_run: bool, no_wait: bool, timeout: str, options: StateOptions) -> None:
    """Delete resources and wait until they are gone.

    Name one resource, or manifests with -f. Backends and clients are deleted before the service that they belong to,
    and Secrets and Namespaces last. With -f, a Namespace is kept if it still contains other Moorage resources, the
    database or keys of a deleted one, or workloads, volumes, Services, Secrets or ConfigMaps that the manifests lack.

    With --state and -f, it shows the plan, asks, and deletes the manifests' backends from an existing Keystone.

    Example:  moorage delete KeystoneIdentityBackend corp -n openstack
    """
    from moorage.app.resources.delete import Deletion

    if options.state:
        from moorage.app.state.declare import Request

        if not selection.manifests:
            raise click.UsageError("With --state, name the backends' manifests with -f PATH")
        request = Request(selection.manifests, selection.target.namespace or "default", delete=True)
        change_cloud(options, request, dry_run=dry_run)

    seconds = positive_seconds("--timeout", timeout)
    if selection.kind:
        resource_named(selection.kind)

    def report(label: str, outcome: str, effects: Sequence[str]) -> None:
        click.echo(printable(f"{label} {outcome}"))
        for effect in effects:
            click.echo(printable(f"  {effect}"), err=not dry_run)

    async def work(client: Client, where: str) -> None:
        deletion = Deletion(
            client,
            wait=not no_wait,
            timeout=seconds,
            dry_run=dry_run,
            report=report,
            progress=lambda label, text: print_stderr(f"{label}: {text}"),
        )
        doomed = await selection.resolve(client, where)
        if selection.manifests:
            await deletion.run(doomed, protect_namespaces=True)
        elif await deletion.run(doomed, protect_namespaces=False):
            raise await missing(client, doomed[0])

    with_client(selection.target, work)
