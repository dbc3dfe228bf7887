"""Let `check` see that the running node waits before it repeats a refused login, although a new login would succeed."""

import os
import time
from contextlib import suppress
from datetime import datetime
from pathlib import Path

from moorage.core.errors import ExternalError


class LoginWait:
    """An empty file in the node's audit directory, whose modification time is the end of the wait."""

    def __init__(self, directory: Path) -> None:
        self._path = directory / ".login-refused"

    def publish(self, until: datetime) -> None:
        with suppress(OSError):
            self._path.touch(0o600)
            os.utime(self._path, (until.timestamp(), until.timestamp()))

    def clear(self) -> None:
        with suppress(OSError):
            self._path.unlink()

    def check(self) -> None:
        with suppress(FileNotFoundError):
            if (seconds := self._path.stat().st_mtime - time.time()) > 0:
                problem = f"Keystone refused the running node's login, which it repeats in {seconds:.0f} seconds"
                raise ExternalError("keystone.username", problem, "Wait, touch password_file, or restart the node")
