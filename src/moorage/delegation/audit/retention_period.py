"""Decide for how many days an audit directory keeps its files.

The directory records its period in a hidden file. Omitting `audit_retention_days` therefore never deletes files that
were kept until then, whether the line was lost or never written.
"""

from contextlib import suppress
from pathlib import Path
from typing import Final

from moorage.delegation.config import DEFAULT_AUDIT_RETENTION_DAYS, DelegationOptions
from moorage.process.files import write_atomic

from .index import INDEX_NAME

KEEP_ALL: Final = 0
_RECORD_NAME: Final = ".retention-days"


def note_new_directory(directory: Path) -> None:
    """Give the default period to a directory that has never held an event."""
    if any(path.name in (INDEX_NAME, _RECORD_NAME) or ".jsonl" in path.name for path in directory.iterdir()):
        return

    _record(directory, DEFAULT_AUDIT_RETENTION_DAYS)


def record_written_period(options: DelegationOptions) -> None:
    days = options.audit_retention_days
    if options.is_written("audit_retention_days") and days != _recorded(options.audit_directory):
        _record(options.audit_directory, days)


def retention_days(options: DelegationOptions) -> int:
    """The period in effect, or KEEP_ALL."""
    if options.is_written("audit_retention_days"):
        return options.audit_retention_days

    recorded = _recorded(options.audit_directory)
    return max(recorded, DEFAULT_AUDIT_RETENTION_DAYS) if recorded else KEEP_ALL


def _recorded(directory: Path) -> int | None:
    try:
        return int((directory / _RECORD_NAME).read_bytes())
    except OSError, ValueError:
        return None


def _record(directory: Path, days: int) -> None:
    with suppress(OSError):  # on a full disk, retention must still run and revocations must still be logged
        write_atomic(directory / _RECORD_NAME, str(days).encode())
