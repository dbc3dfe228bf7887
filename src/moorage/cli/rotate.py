"""The `moorage rotate` command."""

import time
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import with_client
from moorage.app.connection.selection import Named, Selection, read
from moorage.cli.options import timeout_option, wait_option, wait_seconds
from moorage.cli.selection import resource_arguments
from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject, text_at

if TYPE_CHECKING:
    from moorage.kube.client import Client


@click.command("rotate")
@resource_arguments()
@click.option("--keys", type=click.Choice(["fernet", "credential"]), help="The keys of a Keystone to rotate.")
@click.option("--step", type=click.Choice(["stage", "switch", "cancel"]), help="The step for a SAML backend.")
@click.option("--force", is_flag=True, help="Rotate Fernet keys even if that invalidates unexpired tokens.")
@wait_option
@timeout_option
def command(selection: Selection, keys: str | None, step: str | None, force: bool, wait: bool, timeout: str) -> None:
    """Rotate a client secret, Keystone's keys or a SAML key pair.

    A PocketIDOIDCClient gets a new secret, and the old one stops working at once unless the client has an overlap. A
    Keystone needs --keys, and a SAML KeystoneIdentityBackend needs --step.

    Example:  moorage rotate Keystone/keystone -n openstack --keys fernet
    """
    import asyncio

    from moorage.app.resources.triggers import (
        request_fresh_status,
        roll_over_saml_key,
        rotate_client_secret,
        rotate_keys,
        until_rotated,
    )
    from moorage.cli.wait_loop import follow_change

    seconds = wait_seconds(timeout, wait=wait)

    async def follow(client: Client, named: Named, before: JsonObject) -> None:
        deadline = time.monotonic() + seconds
        try:
            async with asyncio.timeout(seconds):
                await until_rotated(client, named, keys)
        except TimeoutError:
            why = "the rotation is still requested, but has not finished"
            raise RefusedError(f"gave up after {timeout}: {named}", why, "`moorage status` shows more") from None

        await request_fresh_status(client, named)
        await follow_change(client, [named], deadline - time.monotonic(), timeout)

        # The controller also clears a request that it ignores, as for a public client.
        is_same = _last_rotation(await read(client, named)) == _last_rotation(before)
        if named.resource.kind == "PocketIDOIDCClient" and is_same:
            raise RefusedError(str(named), "its secret was not rotated", "The events in `moorage tree` give the cause")

    async def work(client: Client, where: str) -> None:
        named = await selection.one(client, where, kinds=("PocketIDOIDCClient", "Keystone", "KeystoneIdentityBackend"))
        before = await read(client, named) if wait else {}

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

        if wait:
            await follow(client, named, before)

    with_client(selection.target, work)


def _last_rotation(obj: JsonObject) -> str:
    return text_at(obj, "status", "lastRotatedAt")
