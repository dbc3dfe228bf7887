"""Bounded reads and atomic writes. Any layer may import this module; it is outside `core`, which does no I/O."""

import ctypes
import errno
import os
import tempfile
from pathlib import Path
from typing import BinaryIO, Final

SMALL_FILE: Final = 2**20
"""The limit for passwords, keys and settings. It is also the most that a Secret can store."""
MEDIUM_FILE: Final = 16 * 2**20
"""The limit for kubeconfigs, CA bundles and policies."""
LARGE_FILE: Final = 64 * 2**20
"""The limit for manifests, metadata and state."""


class FileTooLarge(OSError):
    def __init__(self, limit: int) -> None:
        super().__init__(errno.EFBIG, f"the file is larger than {limit // 2**20} MiB")


def read_limited(source: Path | BinaryIO, limit: int) -> bytes:
    """Read a file that a user named, or raise OSError. A pipe has no size, so it is read up to the limit."""
    if isinstance(source, Path):
        check_size(source, limit)
        with source.open("rb") as file:
            return read_limited(file, limit)

    content = source.read(limit + 1)
    if len(content) > limit:
        raise FileTooLarge(limit)
    return content


def read_limited_text(path: Path, limit: int) -> str:
    """Read a file like `read_limited`, and decode it as UTF-8 with any line endings and an optional byte order mark."""
    return read_limited(path, limit).decode("utf-8-sig").replace("\r\n", "\n").replace("\r", "\n")


def check_size(path: Path, limit: int) -> None:
    """Raise FileTooLarge without opening the file, for one that a library reads."""
    if path.stat().st_size > limit:
        raise FileTooLarge(limit)


def read_failure(error: OSError) -> str:
    """Return the reason why a file could not be read, worded for the middle of a sentence."""
    reason = error.strerror or "cannot be read"
    return reason[0].lower() + reason[1:]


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


def append_durably(path: Path, content: bytes) -> None:
    """Add to an existing file. The content is on disk when this returns, but a power cut may leave only its start."""
    with open(os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CLOEXEC), "ab") as file:
        file.write(content)
        file.flush()
        os.fsync(file.fileno())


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
