"""The `moorage logs` command."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from moorage.app.cluster import Target, key_named, resource_named, with_client
from moorage.cli.options import context_option, kind_argument, kubeconfig_option, name_argument, namespace_option
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("logs")
@kind_argument
@name_argument
@click.option("--container", "-c", help="Show only this container. Default: all.")
@click.option("--tail", type=click.IntRange(min=0), metavar="N", help="Show only the last N lines of each container.")
@click.option("--follow", "-f", is_flag=True, help="Keep printing new lines, including those of new pods.")
@namespace_option
@kubeconfig_option
@context_option
def command(
    kind: str,
    name: str,
    container: str | None,
    tail: int | None,
    follow: bool,
    namespace: str | None,
    kubeconfig: str | None,
    context: str | None,
) -> None:
    """Print the logs of a resource's pods.

    KIND is Keystone, KeystoneIdentityBackend, Cinder, CinderBackend, PocketIDInstance, deployment, statefulset, job or
    pod. An identity backend shows the pods of its Keystone, including the federation proxy. If there are several
    containers, each line starts with `[POD/CONTAINER]`.

    Example:  moorage logs Keystone keystone -n openstack --tail 20
    """
    from moorage.app.logs import LogReader

    resource = resource_named(kind)

    async def work(client: Client, where: str) -> None:
        reader = LogReader(
            client,
            resource,
            key_named(resource, where, name),
            container,
            tail,
            line=_print_line,
            note=lambda text: click.echo(printable(f"note: {text}"), err=True),
        )
        await (reader.follow() if follow else reader.read())

    with_client(Target(kubeconfig, context, namespace), work)


def _print_line(text: str) -> None:
    click.echo("\t".join(map(printable, text.removesuffix("\r").split("\t"))))
