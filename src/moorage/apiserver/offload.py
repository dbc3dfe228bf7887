"""Process large objects in threads, so that the event loop keeps serving other requests.

There are only two threads, because each competes with the loop for the GIL. Offloaded functions must not touch state
that belongs to the loop.
"""

import asyncio
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Final

from moorage.apiserver.errors import too_many

LARGE: Final = 32 * 1024
"""The size in bytes at which work moves to a thread. Below it, the worst-case apply takes under 0.1 s."""
_THREADS: Final = 2
_WAITING: Final = 64
_SWITCH: Final = 0.001
"""The GIL switch interval during offloaded work. A small request waits for the GIL several times."""


class Offloader:
    def __init__(self) -> None:
        self._threads = ThreadPoolExecutor(_THREADS, thread_name_prefix="large")
        self._running = 0
        self._usual = sys.getswitchinterval()

    async def run[Result](self, size: int, work: Callable[[], Result]) -> Result:
        """Call `work`, in a thread if `size` is large. Raises 429 if too much is already queued."""
        if size < LARGE:
            return work()
        if self._running >= _WAITING:
            raise too_many("too many large objects are being worked on, please try again later")
        self._running += 1
        sys.setswitchinterval(_SWITCH)
        try:
            return await asyncio.get_running_loop().run_in_executor(self._threads, work)
        finally:
            self._running -= 1
            if not self._running:
                sys.setswitchinterval(self._usual)

    def close(self) -> None:
        """Cancel queued work without waiting for running threads."""
        self._threads.shutdown(wait=False, cancel_futures=True)
