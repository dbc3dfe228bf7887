"""The `moorage render` command."""

from pathlib import Path

import click

from moorage.cli.manifest_input import all_paths, filename_option, optional_paths_argument
from moorage.cli.options import (
    Output,
    document_option,
    output_option,
)
from moorage.cli.output import print_json, print_stderr


@click.command("render")
@optional_paths_argument
@filename_option
@click.option("--out", type=click.Path(path_type=Path), required=True, help="Directory to write to.")
@document_option
@output_option
def command(
    paths: tuple[str, ...], filenames: tuple[str, ...], out: Path, document: tuple[str, ...], output: Output
) -> None:
    """Write the objects and files that manifests produce.

    Needs no server. Objects go to OUT/<namespace>/<kind>/<name>.yaml, and the files in their ConfigMaps and Secrets to
    OUT/<namespace>/files/<base>/<key> with mode 0600. Exits with status 1 if a resource is refused or skipped.

    Files that an earlier run wrote to OUT and that are no longer rendered are deleted, unless they were edited. They
    are recorded in OUT/.moorage-render. No other file is ever deleted.

    A deployed Pocket-ID is rendered without its generated keys. Kinds that only manage remote objects are just
    validated.

    Example:  moorage render manifests/ --out rendered
    """
    from moorage.app.offline.render import render_files
    from moorage.core.meta import key_of

    result = render_files(all_paths(filenames, paths), out, document)
    for note in result.notes:
        print_stderr(str(note))
    for finding in result.warnings:
        print_stderr(f"{finding.kind} {finding.namespace}/{finding.name}: warning: {finding.message}")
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
        warnings = {"warnings": [finding._asdict() for finding in result.warnings]} if result.warnings else {}
        print_json({"out": str(out), "children": result.children, "files": result.files, "skipped": skipped} | warnings)
    else:
        click.echo(f"{out}: {result.children} children, {len(result.files)} files")
    raise click.exceptions.Exit(1 if result.refused or result.skipped else 0)
