"""The `moorage patch` command."""

import json
import re
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import with_client
from moorage.app.connection.selection import Selection, read
from moorage.cli.output import print_warning
from moorage.cli.selection import resource_arguments
from moorage.core.errors import InputError

if TYPE_CHECKING:
    from moorage.kube.client import Client

_UNDECODABLE = re.compile(r'patch: Invalid value: "(?:[^"\\]|\\.)*": (.*)', re.DOTALL)
"""The server quotes the whole patched object, which may be a Secret, before the cause."""
_FIX = """Write it like '{"spec": {"field": "value"}}'"""


@click.command("patch")
@resource_arguments()
@click.option("--patch", "-p", "text", required=True, metavar="JSON", help="The fields to change; null removes one.")
@click.option("--status", is_flag=True, help="Patch the status, to repair an ID that it records.")
def command(selection: Selection, text: str, status: bool) -> None:
    """Change fields of one object with a JSON merge patch.

    If you keep a manifest of the object, change it too. `moorage apply` keeps a field that only a patch has set, so
    remove such a field with null. Other users of this host can see the patch, so use `moorage secret update` for
    passwords.

    Example:  moorage patch Cinder/cinder -n openstack -p '{"spec": {"volume": {"migrateTo": ["NFS"]}}}'
    """
    from moorage.core.masked_text import refuse_masked
    from moorage.kube.errors import Invalid

    try:
        patch = json.loads(text)
    except json.JSONDecodeError as error:
        raise InputError("--patch", f"is not JSON at character {error.pos + 1}", _FIX) from None
    if not isinstance(patch, dict):
        raise InputError("--patch", "is not a JSON object", _FIX)

    async def work(client: Client, where: str) -> None:
        client.observe_warnings(print_warning)
        named = await selection.one(client, where)
        refuse_masked(patch | {"kind": named.resource.kind})

        before = await read(client, named)
        try:
            after = await client.patch(*named, patch, subresource="status" if status else "", strict=True)
        except Invalid as error:
            if found := _UNDECODABLE.search(str(error)):
                raise InputError("--patch", found[1], "`moorage explain KIND` lists the fields") from None
            raise
        click.echo(f"{named.label} {'unchanged' if after == before else 'patched'}")

    with_client(selection.target, work)
