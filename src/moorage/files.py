"""Atomic, durable file writes. Any layer may import this module; it is outside `core` because `core` does no I/O."""

from __future__ import annotations

import ctypes
import os
import tempfile
from pathlib import Path


def write_atomic(path: Path, content: bytes, mode: int = 0o600, *, owner: int | None = None) -> None:
    """Replace a file so that a reader, even after a power cut, finds all of the old content or all of the new.

    The new content is on disk when this returns, and is never more widely readable than `mode` allows.

    Args:
        owner: user and group ID of the file; by default those of this process.

    Raises:
        OSError: the write failed. The error names `path`.
    """
    try:
        descriptor, draft = tempfile.mkstemp(prefix=".", suffix=".part", dir=path.parent)
        try:
            with os.fdopen(descriptor, "wb") as file:
                file.write(content)
                file.flush()
                if owner is not None:
                    os.fchown(descriptor, owner, owner)
                os.fchmod(descriptor, mode)
                os.fsync(descriptor)
            os.replace(draft, path)
        except BaseException:
            Path(draft).unlink(missing_ok=True)
            raise
        sync_directory(path.parent)
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(path)) from error


def write_if_changed(path: Path, content: bytes, mode: int = 0o600, *, owner: int | None = None) -> bool:
    """Call `write_atomic` unless the file already has this content. Return whether it was written."""
    try:
        changed = path.read_bytes() != content
    except OSError:
        changed = True
    if changed:
        write_atomic(path, content, mode, owner=owner)
    return changed


def create_directory(path: Path, mode: int = 0o777) -> None:
    """Create a directory and its missing parents durably. As with `mkdir -p`, `mode` applies only to the last one."""
    if path.is_dir():
        return
    create_directory(path.parent)
    path.mkdir(mode, exist_ok=True)
    if os.access(path.parent, os.R_OK):  # a write-only directory cannot be opened for syncing
        sync_directory(path.parent)


def sync_directory(path: Path) -> None:
    """Flush a directory's entries to disk; syncing a file does not persist its name."""
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def sync_filesystem(path: Path) -> None:
    """Flush the filesystem that holds `path`, for trees too large to sync file by file."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        if ctypes.CDLL(None, use_errno=True).syncfs(descriptor):
            code = ctypes.get_errno()
            raise OSError(code, os.strerror(code), str(path))
    finally:
        os.close(descriptor)
