"""The `moorage diff` command."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from moorage.app.cluster import Target, with_client
from moorage.cli.options import (
    Output,
    context_option,
    kubeconfig_option,
    namespace_option,
    output_option,
    paths_argument,
)
from moorage.cli.output import print_json
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("diff")
@paths_argument
@output_option
@namespace_option
@kubeconfig_option
@context_option
def command(
    paths: tuple[str, ...], output: Output, namespace: str | None, kubeconfig: str | None, context: str | None
) -> None:
    """Show what applying manifests would change.

    Compares objects and rendered files using a server-side dry run. Secret values are shown as digests. Exits with
    status 1 if something would change, and 3 if the server refuses a document.

    Example:  moorage diff examples/keystone-ldap
    """
    from moorage.app.diff import compare_manifests
    from moorage.runtime import manifests

    found = manifests.read(paths)

    async def compare(client: Client, where: str) -> tuple[list[str], list[str]]:
        return await compare_manifests(client, where, found)

    lines, refused = with_client(Target(kubeconfig, context, namespace), compare)
    for why in refused:
        click.echo(printable(f"error: {why}"), err=True)
    if output is Output.json:
        print_json({"changed": bool(lines), "diff": lines, "refused": refused})
    else:
        for line in lines:
            click.echo(printable(line))
    raise click.exceptions.Exit(3 if refused else 1 if lines else 0)
