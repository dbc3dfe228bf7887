"""The `moorage secret` commands."""

from typing import TYPE_CHECKING

import click

from moorage.app.connection.cluster import Target, key_named, resource_named, with_client
from moorage.app.connection.selection import Named
from moorage.cli import completers
from moorage.cli.options import namespace_option, target_options
from moorage.cli.output import print_warning

if TYPE_CHECKING:
    from moorage.kube.client import Client

_name_argument = click.argument(
    "name", callback=lambda _ctx, _parameter, name: name.removeprefix("secret/"), help="Name of the Secret."
)
_files_option = click.option(
    "--from-file",
    "files",
    multiple=True,
    metavar="[KEY=]PATH",
    help="A file, a directory with one file per key, or KEY=- for standard input. Can be repeated.",
    shell_complete=completers.paths,
)
_literals_option = click.option(
    "--from-literal",
    "literals",
    multiple=True,
    metavar="KEY=VALUE",
    help="A value that other users of this host may see. Can be repeated.",
)


@click.group("secret", no_args_is_help=True)
def command() -> None:
    """Create or update a Secret from files.

    Example:  moorage secret create api-key -n pocket-id --from-file token=./key
    """


@command.command("create")
@_name_argument
@_files_option
@_literals_option
@click.option("--create-namespace", is_flag=True, help="Create the namespace if it does not exist.")
@namespace_option
@target_options
def create(
    name: str, files: tuple[str, ...], literals: tuple[str, ...], create_namespace: bool, target: Target
) -> None:
    """Create a Secret that does not exist yet.

    Example:  moorage secret create api-key -n pocket-id --from-file token=./key
    """
    from moorage.app.resources.secret_files import create_secret, read_values

    data = read_values(files, literals)

    async def work(client: Client, where: str) -> None:
        await create_secret(client, _secret(where, name), data, create_namespace=create_namespace)

    with_client(target, work)
    click.echo(f"secret/{name} created")


@command.command("update")
@_name_argument
@_files_option
@_literals_option
@click.option("--prune", is_flag=True, help="Remove the keys that are not given.")
@namespace_option
@target_options
def update(name: str, files: tuple[str, ...], literals: tuple[str, ...], prune: bool, target: Target) -> None:
    """Change values of an existing Secret.

    If you keep a manifest of the Secret, change that instead: applying it restores its values.

    Example:  moorage secret update api-key -n pocket-id --from-file token=./new-key
    """
    from moorage.app.resources.secret_files import read_values, update_secret

    data = read_values(files, literals)

    async def work(client: Client, where: str) -> None:
        done = await update_secret(client, _secret(where, name), data, prune=prune)
        changes = "; ".join(f"{verb} {', '.join(keys)}" for verb, keys in done.keys.items() if keys)
        click.echo(f"secret/{name} updated: {changes}" if changes else f"secret/{name} unchanged")
        if changes and done.has_manifest:
            print_warning("this Secret comes from a manifest. Change that too, or the next apply restores its values")

    with_client(target, work)


def _secret(namespace: str, name: str) -> Named:
    resource = resource_named("secret")
    return Named(resource, key_named(resource, namespace, name))
