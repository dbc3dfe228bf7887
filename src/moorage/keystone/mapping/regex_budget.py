"""Run regex searches under a CPU time limit, so that `moorage mapping test` cannot hang.

CPU time is independent of machine load. The limit uses a signal, so it works only in the main thread.
"""

import re
import signal
import time
from types import FrameType
from typing import Final

from moorage.keystone.mapping.matching import TooSlow, unlimited_search

SEARCH_SECONDS: Final = 1.0
TOTAL_SECONDS: Final = 4.0
_SHOWN: Final = 80


class RegexBudget:
    """The CPU time left for the searches of one command."""

    def __init__(self, one: float = SEARCH_SECONDS, together: float = TOTAL_SECONDS) -> None:
        self._one = one
        self._left = together

    def search(self, pattern: re.Pattern[str], value: str) -> bool:
        """Search the value, or raise TooSlow when the time limit expires."""
        limit = min(self._one, self._left)
        if limit <= 0:
            raise TooSlow(f"{pattern.pattern!r} was not tried: the expressions before it took too long")

        def give_up(_signal: int, _frame: FrameType | None) -> None:
            raise TooSlow(_timeout_message(pattern.pattern, value, limit))

        before = signal.signal(signal.SIGVTALRM, give_up)
        started = time.process_time()
        signal.setitimer(signal.ITIMER_VIRTUAL, limit)
        try:
            return unlimited_search(pattern, value)
        finally:
            signal.setitimer(signal.ITIMER_VIRTUAL, 0)
            self._left -= time.process_time() - started
            signal.signal(signal.SIGVTALRM, before)


def _timeout_message(pattern: str, value: str, limit: float) -> str:
    shown = value if len(value) <= _SHOWN else f"{value[:_SHOWN]}... ({len(value)} characters)"
    return (
        f"{pattern!r} against {shown!r} takes more than {limit:g} s of CPU time, and Keystone has no such limit:"
        " rewrite it without nested repetition"
    )
