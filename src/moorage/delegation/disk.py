"""Free space on the volumes of the audit log and the SQLite store."""

import os
from pathlib import Path
from typing import Final, NamedTuple

_MAX_RESERVE: Final = 64 << 20


class Space(NamedTuple):
    free: int
    size: int

    @property
    def reserve(self) -> int:
        """The bytes that are kept for revocations."""
        return min(self.size // 20, _MAX_RESERVE)

    @property
    def is_low(self) -> bool:
        return self.free < self.reserve


def space(directory: Path) -> Space:
    """Measure a directory's volume. One that cannot be measured has size 0, and only a failed write reveals a fault."""
    try:
        volume = os.statvfs(directory)
    except OSError:
        return Space(0, 0)
    out_of_inodes = volume.f_files and not volume.f_favail
    return Space(0 if out_of_inodes else volume.f_bavail * volume.f_frsize, volume.f_blocks * volume.f_frsize)
