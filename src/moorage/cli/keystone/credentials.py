"""The `moorage keystone credentials` command."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorage.app.cluster import Target, with_client
from moorage.cli.options import context_option, kubeconfig_option, namespace_option

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("credentials", short_help="Print a clouds.yaml or openrc for the administrator.")
@click.argument("name", required=False, help="Name of the Keystone. Default: the only one.")
@click.option("--format", "form", type=click.Choice(["clouds", "openrc"]), default="clouds", help="Output format.")
@click.option("--out", type=click.Path(path_type=Path), help="Write a private file, and print the commands to use it.")
@namespace_option
@kubeconfig_option
@context_option
def command(
    name: str | None, form: str, out: Path | None, namespace: str | None, kubeconfig: str | None, context: str | None
) -> None:
    """Print a clouds.yaml or openrc for the administrator.

    The output contains the password. The cloud in clouds.yaml is named `moorage`. In one-machine mode, the endpoints
    of Keystone and Cinder are addresses that this host reaches; on Kubernetes they are the public endpoints.

    --out replaces only an unedited file that it wrote, and refuses a name that could hide your own clouds.yaml.

    \b
    Example:  moorage keystone credentials -n openstack --out ~/moorage-clouds.yaml
    """
    from moorage.app.credentials import Credentials, clouds_yaml, openrc, read_credentials
    from moorage.app.keystone_lookup import find_keystone

    async def read(client: Client, where: str) -> Credentials:
        return await read_credentials(client, await find_keystone(client, where, name, search=namespace is None))

    credentials = with_client(Target(kubeconfig, context, namespace), read)
    for note in credentials.notes:
        click.echo(f"note: {note}", err=True)

    text = (openrc if form == "openrc" else clouds_yaml)(credentials)
    if out:
        _save(out.expanduser().absolute(), text, form)
    else:
        # color=True keeps click from removing escape sequences, which a password may contain.
        click.echo(text, nl=False, color=True)


def _save(path: Path, text: str, form: str) -> None:
    from moorage.app.credentials import CLOUD
    from moorage.app.credentials_file import save_credentials

    save_credentials(path, text)

    quoted = shlex.quote(str(path))
    click.echo(f"wrote {path}. To switch one shell from your other clouds to this one, run:", err=True)
    click.echo(f". {quoted}" if form == "openrc" else f"export OS_CLIENT_CONFIG_FILE={quoted} OS_CLOUD={CLOUD}")
