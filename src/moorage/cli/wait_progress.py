"""Print the progress of a wait."""

import asyncio
import time
from dataclasses import dataclass, field
from typing import Final

from moorage.cli.output import print_note, print_prose
from moorage.core.durations import format_age
from moorage.core.meta import JsonObject
from moorage.core.pending_edits import without_notice
from moorage.core.printable import printable

_REPEAT_SECONDS: Final = 60.0


@dataclass
class Progress:
    """The latest progress line and object.

    With `quiet`, nothing is printed. A waiting state that lasts less than `delay` seconds is not printed either.
    """

    message: str
    quiet: bool = False
    delay: float = 0.0
    last: JsonObject | None = None
    has_shown_notice: bool = False
    started: float = field(default_factory=time.monotonic)
    late_advice: str = ""
    _timer: asyncio.TimerHandle | None = None

    def record(self, line: str) -> bool:
        """Keep a line for the timeout's message, and return whether it is new."""
        if line == self.message:
            return False

        self.stop()
        self.message = line
        self.late_advice = ""
        return True

    def report(self, line: str) -> None:
        """Print a line unless it repeats the previous one."""
        if self.record(line):
            self._print()

    def report_waiting(self, line: str, late_advice: str = "", *, delay: float = 0.0) -> None:
        """Print a line with the elapsed time, and repeat it, with `late_advice`, for as long as it applies."""
        if not self.record(line):
            return

        self.late_advice = late_advice
        if seconds := max(delay, self.delay):
            self._timer = asyncio.get_running_loop().call_later(seconds, self._repeat)
        else:
            self._repeat()

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def _repeat(self, advice: str = "") -> None:
        elapsed = time.monotonic() - self.started
        self._print(f" ({format_age(elapsed)})" if elapsed >= 1 else "", is_overdue=elapsed >= _REPEAT_SECONDS)
        if advice and not self.quiet:
            print_note(advice)
        self._timer = asyncio.get_running_loop().call_later(_REPEAT_SECONDS, self._repeat, self.late_advice)

    def _print(self, suffix: str = "", *, is_overdue: bool = False) -> None:
        """Print the line. The notice of a pending edit appears once, if the wait outlasts an ordinary rollout."""
        brief = without_notice(self.message)
        shows_notice = is_overdue and not self.has_shown_notice and brief != self.message
        if not self.quiet:
            print_prose(printable(self.message if shows_notice else brief) + suffix)
        self.has_shown_notice |= shows_notice
