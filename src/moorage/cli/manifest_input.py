"""The manifests that commands read."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import click

from moorage.cli import completers
from moorage.core.errors import InputError
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.runtime.manifests.files import Manifest

_FILENAME: dict[str, Any] = {
    "multiple": True,
    "metavar": "PATH",
    "type": click.Path(readable=False),
    "help": "A file, a directory, or - for standard input. Can be repeated.",
}
filename_option = click.option("--filename", "-f", "filenames", **_FILENAME)
long_filename_option = click.option("--filename", "filenames", **_FILENAME)
"""For `logs`, where -f means --follow."""
optional_paths_argument = click.argument(
    "paths", nargs=-1, help="Files, directories, or - for standard input.", shell_complete=completers.paths
)


def all_paths(filenames: tuple[str, ...], paths: tuple[str, ...]) -> tuple[str, ...]:
    """Join the paths given with and without -f, or raise UsageError if there is none."""
    if not filenames and not paths:
        raise click.MissingParameter(param_hint="'PATHS...'", param_type="argument")
    return (*filenames, *paths)


def read_manifests(paths: Sequence[str]) -> list[Manifest]:
    """Read the objects and report skipped files, or raise InputError if there is no object."""
    from moorage.runtime.manifests import files as manifest_files

    if not paths:
        raise click.UsageError("Name the manifests with -f PATH")
    notes: list[manifest_files.Note] = []
    found = manifest_files.read(paths, notes)
    for note in notes:
        click.echo(printable(str(note)), err=True)
    if not found:
        raise InputError(", ".join(paths), "contains no object", "Name a file or folder with manifests")
    return found
