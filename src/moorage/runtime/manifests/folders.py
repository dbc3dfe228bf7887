"""List the manifest files of a folder and its subfolders."""

import os
from collections.abc import Iterator
from pathlib import Path

from moorage.core.errors import InputError
from moorage.process.files import read_failure

from .notes import Hidden, Note, Unread

_SUFFIXES = (".yaml", ".yml", ".json")


def files_in(folder: Path, notes: list[Note]) -> list[Path]:
    """Return the files in the order of their paths, and add those that are left out to `notes`."""
    root = folder.resolve()
    visited: set[Path] = set()

    def walk(parent: Path) -> Iterator[Path]:
        visited.add(parent.resolve())
        for path in sorted(parent.iterdir()):
            try:
                yield from visit(path)
            except PermissionError as error:  # such as lost+found
                notes.append(Unread(str(path), f"skipped: {read_failure(error)}"))

    def visit(path: Path) -> Iterator[Path]:
        if path.name.startswith("."):
            if _hides_manifests(path):
                notes.append(Hidden(str(path), "skipped: hidden; to include it, name it too"))
        elif path.is_dir():
            if not path.resolve().is_relative_to(root):
                notes.append(Unread(str(path), "skipped: a link to an outside folder; to include it, name it too"))
            elif path.resolve() not in visited:
                yield from walk(path)
        elif _has_suffix(path.name) and path.is_file():
            yield path
        elif _has_suffix(path.name) or not path.exists():
            notes.append(Unread(str(path), "skipped: a broken link, or not a regular file"))

    try:
        return list(walk(folder))
    except OSError as error:
        reason = (error.strerror or "cannot be read").lower()
        raise InputError(str(error.filename or folder), reason, f"Name files or folders below {folder}") from error


def _hides_manifests(path: Path) -> bool:
    if path.name.startswith(".."):  # the versions of a mounted ConfigMap, whose visible links lead to the current one
        return False
    return _has_suffix(path.name) or any(_has_suffix(name) for _, _, names in os.walk(path) for name in names)


def _has_suffix(name: str) -> bool:
    return name.lower().endswith(_SUFFIXES)
