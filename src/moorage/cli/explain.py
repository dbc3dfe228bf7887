"""The `moorage explain` command."""

import click

from moorage.app.connection.cluster import kind_named, moorage_kinds
from moorage.cli import completers
from moorage.cli.options import (
    Output,
    output_option,
)
from moorage.cli.output import print_json


@click.command("explain")
@click.argument(
    "path",
    required=False,
    help="KIND or KIND.field.path, such as Keystone.spec.database.",
    shell_complete=completers.kinds,
)
@output_option
def command(path: str | None, output: Output) -> None:
    """Describe a kind or one of its fields.

    Example:  moorage explain KeystoneIdentityBackend.spec.ldap.url
    """
    from moorage.app.resources.explain import describe, find

    if path is None:
        raise click.UsageError(f"Name one of the kinds {', '.join(moorage_kinds())}")

    name, *fields = path.split(".")
    kind = kind_named(name)
    schema = kind.schema()
    if output is Output.json:
        print_json({"path": path, "schema": find(kind.kind, schema, fields).node})
        return
    click.echo("\n".join(describe(kind.kind, schema, fields)))
