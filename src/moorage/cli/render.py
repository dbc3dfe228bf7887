"""The `moorage render` command."""

from __future__ import annotations

from pathlib import Path

import click

from moorage.cli.options import (
    Output,
    output_option,
    paths_argument,
)
from moorage.cli.output import print_json


@click.command("render")
@paths_argument
@click.option("--out", type=click.Path(path_type=Path), required=True, help="Directory to write to.")
@click.option("--document", multiple=True, metavar="URL=FILE", help="Use FILE in place of the metadata at URL.")
@output_option
def command(paths: tuple[str, ...], out: Path, document: tuple[str, ...], output: Output) -> None:
    """Write the objects and files that manifests produce.

    Needs no server. Objects go to OUT/<namespace>/<kind>/<name>.yaml, and the files in their ConfigMaps and Secrets to
    OUT/<namespace>/files/<base>/<key> with mode 0600. Exits with status 1 if a resource is refused or skipped.

    A deployed Pocket-ID is rendered without its generated keys. Kinds that only manage remote objects are just
    validated.

    Example:  moorage render examples/keystone-ldap --out /tmp/rendered
    """
    from moorage.app.render import render_files
    from moorage.core.meta import key_of

    result = render_files(paths, out, document)
    for finding in result.refused:
        click.echo(f"{finding.kind} {finding.namespace}/{finding.name}: refused: {finding.message}", err=True)
    for kind, key, why in result.skipped:
        click.echo(f"{kind} {key}: skipped: {why}", err=True)
    for obj in result.remote:
        click.echo(
            f"{obj['kind']} {key_of(obj)}: admitted; its output depends on the server and cannot be rendered offline",
            err=True,
        )
    if output is Output.json:
        skipped = [
            {"kind": kind, "namespace": key.namespace, "name": key.name, "why": why}
            for kind, key, why in result.skipped
        ]
        print_json({"out": str(out), "children": result.children, "files": result.files, "skipped": skipped})
    else:
        click.echo(f"{out}: {result.children} children, {len(result.files)} files")
    raise click.exceptions.Exit(1 if result.refused or result.skipped else 0)
