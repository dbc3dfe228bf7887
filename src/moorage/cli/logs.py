"""The `moorage logs` command."""

from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import resource_named, with_client
from moorage.app.connection.selection import Selection
from moorage.cli.output import print_note
from moorage.cli.selection import resource_arguments
from moorage.console.pipes import output_is_closed
from moorage.core.printable import printable
from moorage.core.redaction import without_credentials

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("logs")
@resource_arguments(short_filename=False)
@click.option("--container", "-c", help="Show only this container. Default: all.")
@click.option("--tail", type=click.IntRange(min=0), metavar="N", help="Show only the last N lines of each container.")
@click.option("--follow", "-f", is_flag=True, help="Keep printing new lines, including those of new pods.")
@click.option("--show-secrets", is_flag=True, help="Do not hide passwords and tokens.")
def command(selection: Selection, container: str | None, tail: int | None, follow: bool, show_secrets: bool) -> None:
    """Print the logs of a resource's pods.

    KIND is Keystone, KeystoneIdentityBackend, Cinder, CinderBackend, PocketIDInstance, deployment, statefulset, job or
    pod. An identity backend shows the pods of its Keystone, including the federation proxy. If there are several
    containers, each line starts with `[POD/CONTAINER]`.

    Example:  moorage logs Keystone keystone -n openstack --tail 20
    """
    from moorage.app.resources.logs import KINDS_WITH_LOGS, LogReader

    if selection.kind:
        resource_named(selection.kind)

    def show(line: str) -> None:
        _print_line(line if show_secrets else without_credentials(line))

    async def work(client: Client, where: str) -> None:
        named = await selection.one(client, where, kinds=KINDS_WITH_LOGS if selection.manifests else None, search=True)
        reader = LogReader(client, *named, container, tail, line=show, note=print_note)
        await (reader.follow() if follow else reader.read())

    with_client(selection.target, work)


def _print_line(text: str) -> None:
    click.echo("\t".join(map(printable, text.removesuffix("\r").split("\t"))))
    if output_is_closed():
        raise click.exceptions.Exit(0)
