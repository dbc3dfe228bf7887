"""Copy audit events to standard output for a log collector. A slow collector never delays a request."""

import os
import queue
import threading
from typing import Final

from moorage.delegation import metrics

_STDOUT: Final = 1
_MAX_QUEUED: Final = 10_000
_CLOSE_TIMEOUT: Final = 2


class StdoutCopy:
    def __init__(self) -> None:
        self._lines: queue.SimpleQueue[bytes | threading.Event] = queue.SimpleQueue()
        # A daemon thread, so that a blocked pipe cannot keep the process from exiting.
        threading.Thread(target=self._copy, name="audit-stdout", daemon=True).start()

    def write(self, line: bytes) -> None:
        if self._lines.qsize() < _MAX_QUEUED:
            self._lines.put(line)
        else:
            metrics.AUDIT_COPIES_LOST.inc()

    def drain(self) -> None:
        """Wait a short time for the queued lines."""
        self._lines.put(done := threading.Event())
        done.wait(_CLOSE_TIMEOUT)

    def _copy(self) -> None:
        while True:
            item = self._lines.get()
            if isinstance(item, threading.Event):
                item.set()
                continue
            try:
                while item:
                    item = item[os.write(_STDOUT, item) :]
            except OSError:
                metrics.AUDIT_COPIES_LOST.inc()
