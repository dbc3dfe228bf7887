"""The `moorage pocketid` command."""

from dataclasses import asdict
from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import Target, kind_named, with_client
from moorage.cli import completers
from moorage.cli.options import (
    Output,
    output_option,
    target_options,
)
from moorage.cli.output import print_json, print_stderr, print_table
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject

if TYPE_CHECKING:
    from moorage.kube.client import Client
    from moorage.pocketid.export.inventory import Orphan
    from moorage.pocketid.export.manifests import Export

_instance_option = click.option(
    "--instance", help="Name of a PocketIDInstance. `export` needs it if there are several."
)
_namespace_option = click.option(
    "--namespace",
    "-n",
    help="Namespace of the instance or, with --url, of the manifests.",
    shell_complete=completers.namespaces,
)


@click.group("pocketid")
def command() -> None:
    """Export a Pocket-ID, or find its unmanaged objects.

    Example:  moorage pocketid export --instance main > pocketid.yaml
    """


@command.command("export")
@_instance_option
@click.option("--url", help="URL of a server that has no PocketIDInstance yet. Needs no cluster.")
@click.option(
    "--api-key-file",
    help="With --url: file with an administrator's API key; - for standard input.",
    shell_complete=completers.paths,
)
@click.option("--users/--no-users", default=True, help="Include users.")
@output_option
@_namespace_option
@target_options
def export_all(
    instance: str | None, url: str | None, api_key_file: str | None, users: bool, output: Output, target: Target
) -> None:
    """Print manifests for a server's users, groups, APIs and clients.

    Applying them adopts the objects without changing them. No secret is exported: each client keeps its own
    (storeClientSecret: false). Objects that a resource already owns are left out. Exits with status 1 if an object
    cannot be declared; the reason is on standard error and above the manifests.

    Example:  moorage pocketid export --url https://id.example.org --api-key-file ./key > pocketid.yaml
    """
    from moorage.pocketid.export.operations import export_of_instance, export_of_server

    if url is not None and instance is not None:
        raise InputError("--url", "cannot be combined with --instance", "Use only one of them")
    if url is not None:
        found = export_of_server(url, api_key_file, target.namespace or "", users=users)
    elif api_key_file is not None:
        raise InputError(
            "--api-key-file", "belongs to --url", "An instance has its own key, in the Secret that it names"
        )
    else:

        async def work(client: Client, _where: str) -> Export:
            return await export_of_instance(client, instance, target.namespace or "", users=users)

        found = with_client(target, work)
    _print_export(found, output)
    raise click.exceptions.Exit(1 if found.left_out else 0)


@command.command("orphans")
@_instance_option
@click.option("--kind", "kinds", multiple=True, help="Only this kind. Repeatable. Default: clients, groups and APIs.")
@output_option
@_namespace_option
@target_options
def orphans(instance: str | None, kinds: tuple[str, ...], output: Output, target: Target) -> None:
    """List objects in Pocket-ID that no resource owns.

    Objects synchronized from LDAP are not listed. Exits with status 1 if there are any orphans.

    Example:  moorage pocketid orphans --instance main --kind PocketIDOIDCClient
    """
    from moorage.pocketid.export.operations import BY_DEFAULT, orphans_of
    from moorage.pocketid.export.owners import IDS

    selected = frozenset(kind_named(name).kind for name in kinds) if kinds else BY_DEFAULT
    if foreign := sorted(selected - IDS.keys()):
        raise InputError(f"--kind {foreign[0]}", "is not a kind that Pocket-ID stores", f"Use one of {', '.join(IDS)}")

    async def work(client: Client, _where: str) -> tuple[Orphan, ...]:
        return await orphans_of(client, instance, target.namespace or "", selected)

    found = with_client(target, work)
    if output is Output.json:
        print_json([item.to_wire() for item in found])
    elif found:
        print_table(("KIND", "NAME", "ID", "INSTANCE"), [(o.kind, o.name, o.id, str(o.instance)) for o in found])
    else:
        click.echo("no orphans: every object checked is owned by a resource")
    raise click.exceptions.Exit(1 if found else 0)


def _print_export(found: Export, output: Output) -> None:
    from moorage.pocketid.export.formatting import manifests_text, notes

    if output is Output.json:
        print_json(_wire(found))
    else:
        click.echo(manifests_text(found), nl=False)
    for note in notes(found):
        print_stderr(note)


def _wire(found: Export) -> JsonObject:
    """A `List` that kubectl accepts, with the export's notes as extra fields."""
    return {
        "apiVersion": "v1",
        "kind": "List",
        "items": found.items,
        "leftOut": [asdict(item) for item in found.left_out],
        "skipped": [asdict(item) for item in found.skipped],
        "needed": [asdict(item) for item in found.needed],
    }
