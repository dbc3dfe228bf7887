"""Compress the audit files of past days and delete expired ones. Files that were renamed or moved are left alone.

After a crash at any step, each event is either still in a complete file, or the index shows a restore that it is gone.
"""

import fcntl
import gzip
import hashlib
import os
import re
import shutil
import time
import zlib
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Final

from moorage.delegation import disk
from moorage.process.files import sync_directory

from . import index
from .files import DRAFTS, MIDNIGHT_MARGIN

_OWN_FILE: Final = re.compile(rf"({index.SEGMENT.pattern})\.jsonl(\.gz)?")
_LOCK_NAME: Final = ".retention-lock"
_MIN_COMPRESSION_RATIO: Final = 4
_COMPRESSION_SECONDS: Final = 5
"""A backlog is spread over several calls, so that it does not delay other maintenance or a shutdown."""


def apply_retention(directory: Path, days: int, now: datetime) -> None:
    """Keep the events of today and of the `days` days before. Raise OSError if the directory cannot be changed."""
    with os.fdopen(os.open(directory / _LOCK_NAME, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return  # another process that shares the directory is doing the same
        for draft in directory.glob(DRAFTS):
            draft.unlink(missing_ok=True)
        _delete_before(directory, now.date() - timedelta(days=days))
        deadline = time.monotonic() + _COMPRESSION_SECONDS
        for path in _files_before(directory, (now - MIDNIGHT_MARGIN).date()):
            if path.suffix == ".jsonl" and _compress(path) and time.monotonic() >= deadline:
                return


def _files_before(directory: Path, day: date) -> dict[Path, str]:
    """Return the segment of each file, oldest first."""
    matches = filter(None, map(_OWN_FILE.fullmatch, sorted(os.listdir(directory))))
    return {directory / match[0]: match[1] for match in matches if match[1] < day.isoformat()}


def _delete_before(directory: Path, day: date) -> None:
    expired = _files_before(directory, day)
    indexed = index.segments_before(directory, day)
    if not (expired or indexed):
        return
    # A restore detects a missing indexed file, so those are deleted first. This frees space for the new index.
    for path, segment in expired.items():
        if segment in indexed:
            path.unlink()
    last_day = date.fromisoformat(max(*expired.values(), *indexed, "")[:10])
    index.prune(directory, last_day + timedelta(days=1))
    for path, segment in expired.items():
        if segment not in indexed:
            path.unlink()


def _compress(path: Path) -> bool:
    """Return whether the file was replaced."""
    target = path.with_name(f"{path.name}.gz")
    if not target.exists():
        space = disk.space(path.parent)
        if space.size and space.free < path.stat().st_size // _MIN_COMPRESSION_RATIO:
            return False  # the attempt would only take the space that revocations need
        _write_compressed(path, target)
    if not _has_same_content(path, target):
        return False
    sync_directory(path.parent)
    path.unlink()
    return True


def _write_compressed(path: Path, target: Path) -> None:
    draft = path.with_name(DRAFTS.replace("*", target.name))
    try:
        with path.open("rb") as source, os.fdopen(os.open(draft, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
            with gzip.GzipFile(path.name, "wb", compresslevel=6, fileobj=file) as compressed:
                shutil.copyfileobj(source, compressed)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(target)
    except OSError:
        draft.unlink(missing_ok=True)
        raise


def _has_same_content(path: Path, target: Path) -> bool:
    """Whether the compressed file `target` has the same content as `path`.

    It does not if another program created `target`, or if a writer with a late clock added events meanwhile.
    """
    try:
        with gzip.open(target) as compressed, path.open("rb") as plain:
            return hashlib.file_digest(compressed, "sha256").digest() == hashlib.file_digest(plain, "sha256").digest()
    except gzip.BadGzipFile, EOFError, zlib.error:
        return False
