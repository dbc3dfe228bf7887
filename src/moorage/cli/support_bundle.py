"""The `moorage support-bundle` command."""

from functools import partial
from pathlib import Path

import click

from moorage.app.connection.cluster import Target, key_named, with_client
from moorage.cli.options import (
    Output,
    all_namespaces_option,
    namespace_option,
    output_option,
    target_options,
)
from moorage.cli.output import print_json
from moorage.core.errors import InputError
from moorage.core.meta import Key
from moorage.kube.resources import PODS


@click.command("support-bundle")
@click.option("--out", type=click.Path(path_type=Path), default="moorage-support.tar.gz", help="Archive to write.")
@click.option("--pod", "pods", multiple=True, metavar="NAMESPACE/NAME", help="Add another pod, such as a database's.")
@output_option
@namespace_option
@all_namespaces_option
@target_options
def command(out: Path, pods: tuple[str, ...], output: Output, target: Target) -> None:
    """Collect diagnostics in an archive.

    The archive has versions, and the statuses, events and redacted logs of Moorage's own resources and pods. No Secret
    is read.

    Example:  moorage support-bundle -A --out support.tar.gz
    """
    from moorage.app.diagnostics.support_bundle import collect, write_archive

    if not out.parent.is_dir():
        raise InputError(str(out.parent), "is not a folder", "Name a file in one that exists with --out")

    files, left_out, remark = with_client(target, partial(collect, named_pods=[_pod_key(text) for text in pods]))

    try:
        write_archive(out, files)
    except OSError as error:
        why = (error.strerror or "cannot be written").lower()
        raise InputError(str(out), why, "Name a file that may be written with --out") from error

    if remark:
        click.echo(f"warning: {remark}", err=True)
    if output is Output.json:
        print_json({"archive": str(out), "files": sorted(files), "leftOut": left_out})
    else:
        click.echo(f"{out}: {len(files)} files")
        if left_out:
            counts = ", ".join(f"{plural}: {count}" for plural, count in left_out.items())
            click.echo(f"left out, because they are not Moorage's: {counts}. To add a pod, use --pod")


def _pod_key(text: str) -> Key:
    namespace, _, name = text.partition("/")
    if not namespace or not name:
        raise InputError(f"--pod {text}", "is not NAMESPACE/NAME", "Write it like --pod openstack/mariadb-0")
    return key_named(PODS, namespace, name)
