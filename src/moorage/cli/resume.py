"""The `moorage resume` command."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import moorage_kinds, with_client
from moorage.app.connection.selection import Selection
from moorage.cli.selection import resource_arguments

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("resume")
@resource_arguments(required=False)
@click.option("--restored", is_flag=True, help="Resume everything that `moorage restore` has paused.")
def command(selection: Selection, restored: bool) -> None:
    """Reconcile a paused resource again.

    This reverts the changes that were made by hand, so put those that should stay in the manifest first.

    Example:  moorage resume KeystoneIdentityBackend/corp -n openstack
    """
    if restored == bool(selection.kind or selection.manifests) or (selection.kind and selection.name is None):
        raise click.UsageError("Give either KIND and NAME, -f PATH or --restored")

    with_client(selection.target, _resume_restored if restored else partial(_resume, selection))


async def _resume(selection: Selection, client: Client, where: str) -> None:
    from moorage.app.resources.triggers import set_paused

    for named in await selection.resolve(client, where, kinds=moorage_kinds()):
        await set_paused(client, named, paused=False)
        click.echo(f"{named.label} resumed")


async def _resume_restored(client: Client, _where: str) -> None:
    """A resource that had been paused before the backup stays paused."""
    from moorage.app.backup.restored_copy import restored_resources
    from moorage.app.resources.triggers import annotate
    from moorage.core.pause import RESTORED, is_paused

    resources = await restored_resources(client)
    if not resources:
        click.echo("nothing is paused by a restore")

    for named, obj in resources.items():
        await annotate(client, named, obj, {RESTORED: None})
        del obj["metadata"]["annotations"][RESTORED]
        click.echo(f"{named.label} {'stays paused, as it was before the backup' if is_paused(obj) else 'resumed'}")
