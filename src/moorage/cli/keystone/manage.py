"""The `moorage keystone manage` command."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from moorage.app.cluster import Target, with_client
from moorage.cli.options import context_option, kubeconfig_option, namespace_option, positive_seconds

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("manage", short_help="Run keystone-manage with a Keystone's configuration.")
@click.argument("args", nargs=-1, required=True, help="Arguments of keystone-manage, after `--`.")
@click.option("--name", help="Name of the Keystone. Default: the only one.")
@click.option("--start-timeout", default="5m", help="How long to wait for the pod to start.")
@namespace_option
@kubeconfig_option
@context_option
def command(
    args: tuple[str, ...],
    name: str | None,
    start_timeout: str,
    namespace: str | None,
    kubeconfig: str | None,
    context: str | None,
) -> None:
    """Run keystone-manage with a Keystone's image, configuration, keys and domain files.

    It runs once in a Job, which is deleted afterwards. Its output is printed, and its exit code is this command's.
    The arguments are visible in the Job, so do not put passwords in them.

    Example:  moorage keystone manage -n openstack -- mapping_purge --domain-name corp
    """
    from moorage.app.keystone_lookup import find_keystone
    from moorage.app.keystone_manage import run_manage

    limit = positive_seconds("--start-timeout", start_timeout)

    async def run(client: Client, where: str) -> int:
        keystone = await find_keystone(client, where, name)
        return await run_manage(client, keystone, args, click.echo, limit)

    if code := with_client(Target(kubeconfig, context, namespace), run):
        click.echo(f"error: keystone-manage exited with code {code}", err=True)
        raise click.exceptions.Exit(code)
