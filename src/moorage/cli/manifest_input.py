"""The manifests that commands read."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Any

import click

from moorage.cli import completers
from moorage.cli.output import print_stderr, print_warning
from moorage.core.errors import InputError

if TYPE_CHECKING:
    from moorage.app.connection.cluster import Target
    from moorage.runtime.manifests.files import Input

_FILENAME: dict[str, Any] = {
    "multiple": True,
    "metavar": "PATH",
    "type": click.Path(readable=False),
    "help": "A file, a folder with its subfolders, or - for standard input. Can be repeated.",
}
filename_option = click.option("--filename", "-f", "filenames", **_FILENAME)
long_filename_option = click.option("--filename", "filenames", **_FILENAME)
"""For `logs`, where -f means --follow."""
optional_paths_argument = click.argument(
    "paths",
    nargs=-1,
    help="Files, folders with their subfolders, or - for standard input.",
    shell_complete=completers.paths,
)


def all_paths(filenames: tuple[str, ...], paths: tuple[str, ...]) -> tuple[str, ...]:
    """Join the paths given with and without -f, or raise UsageError if there is none."""
    if not filenames and not paths:
        raise click.MissingParameter(param_hint="'PATHS...'", param_type="argument")
    return (*filenames, *paths)


def read_manifests(paths: Sequence[str], target: Target, *, allow_empty: bool = False) -> Input:
    """Read the objects and report those that are left out, or raise InputError if there is no object."""
    from moorage.runtime.manifests import files as manifest_files
    from moorage.runtime.manifests.notes import Blocked

    if not paths:
        raise click.UsageError("Name the manifests with -f PATH")

    found = manifest_files.load(paths, partial(_default_namespace, target))
    context = click.get_current_context()
    has_state = bool(context.params.get("state"))  # its plan lists the blocked files

    blocked = [note for note in found.notes if isinstance(note, Blocked)]
    if blocked and not has_state:
        context.with_resource(_failing_afterwards())
    for note in found.notes:
        if not (has_state and note in blocked):
            print_stderr(str(note))
    for override in found.overrides:
        print_warning(f"{override.label}: {override}")

    if not (found.manifests or allow_empty):
        raise InputError(", ".join(paths), "contains no object", "Name a file or folder with manifests")
    return found


@contextmanager
def _failing_afterwards() -> Iterator[None]:
    """Let the command finish for the other files, and then exit with status 1 unless it has failed by itself."""
    try:
        yield
    except click.exceptions.Exit as end:
        if end.exit_code not in (0, 4):
            raise
    raise click.exceptions.Exit(1)


def _default_namespace(target: Target) -> str:
    from moorage.app.machine.lookup import choose_kubeconfig
    from moorage.kube.config import load_kubeconfig

    if target.namespace:
        return target.namespace
    if click.get_current_context().params.get("state"):
        return "default"
    return load_kubeconfig(choose_kubeconfig(target.kubeconfig, target.context), target.context).namespace
