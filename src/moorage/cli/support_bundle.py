"""The `moorage support-bundle` command."""

from __future__ import annotations

from pathlib import Path

import click

from moorage.app.connection.cluster import Target, with_client
from moorage.cli.options import (
    Output,
    all_namespaces_option,
    context_option,
    kubeconfig_option,
    namespace_option,
    output_option,
)
from moorage.cli.output import print_json
from moorage.core.errors import InputError


@click.command("support-bundle")
@click.option("--out", type=click.Path(path_type=Path), default="moorage-support.tar.gz", help="Archive to write.")
@output_option
@namespace_option
@all_namespaces_option
@kubeconfig_option
@context_option
def command(
    out: Path, output: Output, namespace: str | None, everywhere: bool, kubeconfig: str | None, context: str | None
) -> None:
    """Collect diagnostics in an archive.

    The archive has versions, statuses, events and redacted logs. No Secret is read.

    Example:  moorage support-bundle -A --out support.tar.gz
    """
    from moorage.app.diagnostics.support_bundle import collect, write_archive

    if not out.parent.is_dir():
        raise InputError(str(out.parent), "is not a folder", "Name a file in one that exists with --out")
    files, remark = with_client(Target(kubeconfig, context, namespace, everywhere), collect)
    try:
        write_archive(out, files)
    except OSError as error:
        why = (error.strerror or "cannot be written").lower()
        raise InputError(str(out), why, "Name a file that may be written with --out") from error
    if remark:
        click.echo(f"warning: {remark}", err=True)
    if output is Output.json:
        print_json({"archive": str(out), "files": sorted(files)})
    else:
        click.echo(f"{out}: {len(files)} files")
