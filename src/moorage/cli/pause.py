"""The `moorage pause` command."""

from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import moorage_kinds, with_client
from moorage.app.connection.selection import Selection
from moorage.cli.options import positive_seconds
from moorage.cli.selection import resource_arguments

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("pause")
@resource_arguments()
@click.option("--timeout", default="1m", help="How long to wait for the operator to confirm each pause.")
def command(selection: Selection, timeout: str) -> None:
    """Stop reconciling a resource, so that changes by hand stay.

    Everything keeps running as it is. Edits, deletion and rotations wait for `moorage resume`. The command returns once
    the operator has finished its current work on the resource.

    Example:  moorage pause KeystoneIdentityBackend/corp -n openstack
    """
    from moorage.app.resources.triggers import set_paused, until_paused
    from moorage.console.bulk import bulk

    seconds = positive_seconds("--timeout", timeout)

    async def work(client: Client, where: str) -> None:
        resources = await selection.resolve(client, where, kinds=moorage_kinds())
        with bulk("resources are not known to be paused") as batch:
            requested = []
            for named in batch.each(resources):
                with batch.attempt():
                    await set_paused(client, named, paused=True)
                    requested.append(named)

            for named in batch.each(requested):
                with batch.attempt():
                    await until_paused(client, named, seconds)
                    click.echo(f"{named.label} paused")

    with_client(selection.target, work)
