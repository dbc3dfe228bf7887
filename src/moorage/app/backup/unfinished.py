"""Recognize a data directory whose restore was interrupted.

A restore first creates a hidden folder, and moves the store into place last. Such a folder without a store therefore
means that data is missing. Beside a store it means nothing: an older release may have started a machine there.
"""

from pathlib import Path
from typing import Final

from moorage.app.backup.archive import STORE
from moorage.app.machine.data_lock import data_flag
from moorage.core.errors import RefusedError

PREFIX: Final = ".restore-"


def unfinished_attempts(data: Path) -> list[Path]:
    """Return the folders of the restores that are running or were interrupted."""
    return [] if (data / STORE).exists() else sorted(data.glob(f"{PREFIX}*"))


def refuse_unfinished_restore(data: Path) -> None:
    """Keep an empty machine from starting in place of the restored one."""
    if unfinished_attempts(data):
        repeat = f"Unless it is still running, repeat `moorage restore ARCHIVE {data_flag(data)}`"
        raise RefusedError(str(data), "contains an unfinished restore", f"{repeat}. To start empty, use another --data")
