"""Retry delays: exponential backoff as in client-go, and the Retry-After header (RFC 9110, 10.2.3)."""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from typing import Final

_DAY: Final = 86400.0


@dataclass(frozen=True, slots=True)
class Backoff:
    """A delay of `base * 2**failures` seconds, capped at `cap` and randomly shortened by a share up to `jitter`."""

    base: float = 0.05
    cap: float = 300.0
    jitter: float = 0.2

    def delay(self, failures: int, chance: float) -> float:
        """Return the seconds to wait before the next attempt, which double with each failure up to the cap.

        `failures` counts from 0, and `chance` is a random number from 0 to 1.
        """
        full = min(self.cap, self.base * 2.0 ** min(failures, 60))
        return full * (1.0 - self.jitter * chance)


def parse_retry_after(text: str | None, now: datetime) -> float | None:
    """Return the delay in seconds, limited to one day, or None if the header is missing or invalid."""
    if not text:
        return None
    if (number := text.strip()).isdecimal():
        return min(float(number), _DAY)
    try:
        when = parsedate_to_datetime(text)
    except ValueError, OverflowError:
        return None
    when = when if when.tzinfo else when.replace(tzinfo=UTC)
    return min(max(0.0, (when - now).total_seconds()), _DAY)


def lockout_delay(failures: int) -> timedelta:
    """Return the delay after this many refusals of a password.

    The second outlasts a 30-minute lockout window, which then sees at most two failures.
    """
    return timedelta(minutes={1: 5, 2: 35}.get(failures, 60))
