"""The `moorage rotate` command."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from moorage.app.cluster import with_client
from moorage.app.selection import Selection
from moorage.cli.selection import resource_arguments

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("rotate")
@resource_arguments()
@click.option("--keys", type=click.Choice(["fernet", "credential"]), help="The keys of a Keystone to rotate.")
@click.option("--step", type=click.Choice(["stage", "switch", "cancel"]), help="The step for a SAML backend.")
@click.option("--force", is_flag=True, help="Rotate Fernet keys even if that invalidates unexpired tokens.")
def command(selection: Selection, keys: str | None, step: str | None, force: bool) -> None:
    """Rotate a client secret, Keystone's keys or a SAML key pair.

    A PocketIDOIDCClient gets a new secret, and the old one stops working at once unless the client has an overlap. A
    Keystone needs --keys, and a SAML KeystoneIdentityBackend needs --step. The command does not wait for the result.

    Example:  moorage rotate Keystone/keystone -n openstack --keys fernet
    """
    from moorage.app.triggers import roll_over_saml_key, rotate_client_secret, rotate_keys

    async def work(client: Client, where: str) -> None:
        named = await selection.one(client, where, kinds=("PocketIDOIDCClient", "Keystone", "KeystoneIdentityBackend"))
        match named.resource.kind, keys, step:
            case "PocketIDOIDCClient", None, None:
                outcome = await rotate_client_secret(client, named)
            case "Keystone", str(chosen), None:
                outcome = await rotate_keys(client, named, chosen, force=force)
            case "KeystoneIdentityBackend", None, str(chosen):
                outcome = await roll_over_saml_key(client, named, chosen)
            case _:
                raise click.UsageError("Give --keys for a Keystone, --step for a backend, and neither for a client")
        click.echo(f"{named.label}: {outcome}")

    with_client(selection.target, work)
