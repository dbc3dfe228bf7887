"""The `moorage annotate` command."""

from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import with_client
from moorage.app.connection.selection import Selection, read
from moorage.cli.output import print_warning
from moorage.cli.selection import resource_arguments

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("annotate")
@resource_arguments()
@click.option("--set", "pairs", multiple=True, metavar="KEY=VALUE", help="Set an annotation. Can be repeated.")
@click.option("--remove", multiple=True, metavar="KEY", help="Remove an annotation. Can be repeated.")
def command(selection: Selection, pairs: tuple[str, ...], remove: tuple[str, ...]) -> None:
    """Set or remove annotations of one object.

    Use it when a condition asks for an annotation, as to adopt existing objects. `moorage apply` keeps these
    annotations.

    Example:  moorage annotate PocketIDInstance/main -n pocket-id --set pocketid.internal/leave-objects=true
    """
    from moorage.app.resources.triggers import annotate
    from moorage.core.masked_text import refuse_masked

    if not (pairs or remove) or not all("=" in pair for pair in pairs):
        raise click.UsageError("Give --set KEY=VALUE or --remove KEY")
    changes: dict[str, str | None] = dict.fromkeys(remove)
    changes |= {key: value for key, _, value in (pair.partition("=") for pair in pairs)}

    async def work(client: Client, where: str) -> None:
        client.observe_warnings(print_warning)
        named = await selection.one(client, where)
        refuse_masked({"kind": named.resource.kind, "metadata": {"annotations": changes}})

        await annotate(client, named, await read(client, named), changes)
        click.echo(f"{named.label} annotated")

    with_client(selection.target, work)
