"""The `moorage resume` command."""

from contextlib import suppress
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import Located, locate, moorage_kinds, with_client
from moorage.app.connection.selection import Named, Selection
from moorage.cli.output import print_warning
from moorage.cli.selection import resource_arguments
from moorage.console.bulk import bulk
from moorage.core.errors import RefusedError
from moorage.core.meta import is_terminating

if TYPE_CHECKING:
    from moorage.kube.client import Client

_PROBLEM = "resources were not resumed"


@click.command("resume")
@resource_arguments()
@click.option("--restored", is_flag=True, help="End only the pause of a restore, and list what is still paused by it.")
def command(selection: Selection, restored: bool) -> None:
    """Reconcile a paused resource again.

    This reverts the changes that were made by hand, so put those that should stay in the manifest first.

    With --restored and -f, a resource stays paused until it is as its manifest declares it.

    Example:  moorage resume KeystoneIdentityBackend/corp -n openstack
    """
    from moorage.app.resources.triggers import set_paused

    async def work(client: Client, where: str) -> None:
        resources = await selection.resolve(client, where, kinds=moorage_kinds())
        if restored:
            manifests = await locate(client, where, selection.manifests, only_namespace=False)
            await _resume_restored(client, resources, manifests)
            return

        with bulk(_PROBLEM) as batch:
            for named in batch.each(resources):
                with batch.attempt():
                    await set_paused(client, named, paused=False)
                    click.echo(f"{named.label} resumed")

    with_client(selection.target, work)


async def _resume_restored(client: Client, declared: list[Named], manifests: list[Located]) -> None:
    """Resume the declared and the deleted resources. Any other may have been removed after the backup."""
    from moorage.app.backup import resuming
    from moorage.app.backup.restored_copy import restored_resources
    from moorage.core.pause import RESTORED, is_paused
    from moorage.kube.errors import NotFound

    resources = await restored_resources(client)
    if not resources:
        click.echo("nothing is paused by a restore")

    wanted = {*declared, *(named for named, obj in resources.items() if is_terminating(obj))}
    undeclared = [named for named in resources if named not in wanted]
    for named in undeclared:
        delete = f"moorage delete {named.label} -n {named.key.namespace} --no-wait"
        print_warning(
            f"{named} is not in the manifests, and stays paused. If you removed it after the backup, run `{delete}`"
            " and then this command again"
        )

    workloads = await resuming.stopped_workloads(client, resources)
    obstacles = await resuming.obstacles(client, resources, undeclared, manifests, workloads)

    with bulk(_PROBLEM) as batch:
        for named in batch.each([named for named in resources if named in wanted]):
            obj = resources[named]
            with batch.attempt(), suppress(NotFound):  # deleted since it was listed
                if named in obstacles:
                    raise RefusedError(str(named), f"stays paused, because {obstacles[named]}")

                await resuming.resume(client, named, obj, workloads)
                del obj["metadata"]["annotations"][RESTORED]

                outcome = "stays paused, as it was before the backup" if is_paused(obj) else "resumed"
                click.echo(f"{named.label} {outcome}")
