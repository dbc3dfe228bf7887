"""The manifests that `apply` and `delete` read."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import click

from moorage.core.errors import InputError
from moorage.core.printable import printable

if TYPE_CHECKING:
    from moorage.runtime.manifests import Manifest

filename_option = click.option(
    "--filename",
    "-f",
    "filenames",
    multiple=True,
    metavar="PATH",
    type=click.Path(readable=False),
    help="A file, a directory, or - for standard input. Can be repeated.",
)


def read_manifests(paths: Sequence[str]) -> list[Manifest]:
    """Read the objects and report skipped files, or raise InputError if there is no object."""
    from moorage.runtime import manifests

    if not paths:
        raise click.UsageError("Name the manifests with -f PATH")
    notes: list[manifests.Note] = []
    found = manifests.read(paths, notes)
    for note in notes:
        click.echo(printable(str(note)), err=True)
    if not found:
        raise InputError(", ".join(paths), "contains no object", "Name a file or folder with manifests")
    return found
