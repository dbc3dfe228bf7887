"""Reserve disk space in a file that is released when the disk fills, so that deletion and compaction still work."""

import os
from pathlib import Path

SIZE = 4 * 1024 * 1024


class Reserve:
    def __init__(self, path: Path, size: int = SIZE) -> None:
        self._path = path
        self._size = size

    @property
    def kept(self) -> bool:
        return self._path.exists()

    def keep(self) -> bool:
        """Try to reserve the space, and return whether it is reserved."""
        if self.kept:
            return True
        handle = os.open(self._path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        try:
            os.posix_fallocate(handle, 0, self._size)
        except OSError:
            self._path.unlink(missing_ok=True)
            return False
        finally:
            os.close(handle)
        return True

    def give(self) -> None:
        """Release the space."""
        self._path.unlink(missing_ok=True)
