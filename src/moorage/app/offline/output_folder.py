"""Write rendered files to a folder, and delete those that an earlier run wrote and this one does not."""

import json
import os
from collections.abc import Mapping
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

from moorage.core.errors import InputError

_RECORD = ".moorage-render"
"""Holds the digest of each file written. It has no suffix, so that kubectl does not take it for a manifest."""


def replace_files(
    out: Path, files: Mapping[str, bytes], record: str = _RECORD, *, linked_folders: bool = False
) -> list[Path]:
    """Write files by their relative paths. Return the stale files that are kept because someone edited them.

    Args:
        linked_folders: whether a folder below `out` may be a link to another place.
    """
    edited = []
    for name, digest in recorded_digests(out / record).items():
        path = out / name
        if name in files or not _is_plain_file_in(out, name, linked_folders=linked_folders):
            continue
        if sha256(path.read_bytes()).hexdigest() != digest:
            edited.append(path)
            continue

        path.unlink()
        with suppress(OSError):  # stop at the first folder that is not empty
            for folder in Path(name).parents[:-1]:
                (out / folder).rmdir()

    # Record first, so that the next run can clean up after an interrupted one.
    if files or (out / record).exists():
        digests = {name: sha256(data).hexdigest() for name, data in sorted(files.items())}
        _write(out, record, json.dumps(digests, indent=1).encode(), linked_folders=linked_folders)
    for name, data in files.items():
        _write(out, name, data, linked_folders=linked_folders)

    return edited


def recorded_digests(record: Path) -> Mapping[str, object]:
    try:
        found = json.loads(record.read_bytes())
    except OSError, ValueError:
        return {}
    return found if isinstance(found, dict) else {}


def _is_plain_file_in(out: Path, name: str, *, linked_folders: bool) -> bool:
    """Whether the name leads to a file below `out` without `..` or a forbidden link."""
    path = out.resolve() / name
    if not path.is_file() or path.is_symlink() or ".." in path.parts:
        return False

    return path.is_relative_to(out.resolve()) and (linked_folders or path.resolve() == path)


def _write(out: Path, name: str, data: bytes, *, linked_folders: bool) -> None:
    """Write a file atomically with mode 0600, since it may contain secrets."""
    target = out / name
    try:
        if not linked_folders and not target.parent.resolve().is_relative_to(out.resolve()):
            raise InputError(str(target.parent), "leads outside the folder that --out names", "Remove the link")
        target.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        fresh = target.with_name(f".{target.name}.new")
        with os.fdopen(os.open(fresh, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600), "wb") as file:
            file.write(data)
        fresh.rename(target)
    except OSError as error:
        raise InputError(
            str(target), f"cannot be written: {error.strerror}", "Name another folder with --out"
        ) from error
