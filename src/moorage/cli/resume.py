"""The `moorage resume` command."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import moorage_kinds, with_client
from moorage.app.connection.selection import Selection
from moorage.cli.selection import resource_arguments

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("resume")
@resource_arguments()
def command(selection: Selection) -> None:
    """Reconcile a paused resource again.

    This reverts the changes that were made by hand, so put those that should stay in the manifest first.

    Example:  moorage resume KeystoneIdentityBackend/corp -n openstack
    """
    from moorage.app.resources.triggers import set_paused

    async def work(client: Client, where: str) -> None:
        for named in await selection.resolve(client, where, kinds=moorage_kinds()):
            await set_paused(client, named, paused=False)
            click.echo(f"{named.label} resumed")

    with_client(selection.target, work)
