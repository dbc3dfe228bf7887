"""The fake's clock, with a configurable offset and time zone.

Like the server, it has two RFC 3339 formats: fractional seconds and the local offset for a newly created row, and whole
seconds with Z for a row that is read back.
"""

from __future__ import annotations

import time
from datetime import UTC, datetime, timedelta, timezone

SECOND = 1_000_000_000


class Clock:
    """`offset` is how many seconds the clock is ahead. `stopped` freezes it at a time in nanoseconds."""

    def __init__(self, zone_minutes: int = 0) -> None:
        self.offset = 0.0
        self.stopped: int | None = None
        self.zone = timezone(timedelta(minutes=zone_minutes))
        self._last = 0

    def now(self) -> int:
        """Return nanoseconds since the epoch. Values are unique, to order rows, and never a whole second."""
        moment = (time.time_ns() if self.stopped is None else self.stopped) + int(self.offset * SECOND)
        if moment <= self._last < moment + SECOND:
            moment = self._last + 1
        self._last = moment if moment % SECOND else moment + 1
        return self._last

    def fresh(self, moment: int) -> str:
        """Format a timestamp for a newly created row."""
        seconds, rest = divmod(moment, SECOND)
        local = datetime.fromtimestamp(seconds, UTC).astimezone(self.zone)
        fraction = f".{rest:09}".rstrip("0").rstrip(".")
        offset = local.strftime("%z")
        return (
            local.strftime("%Y-%m-%dT%H:%M:%S")
            + fraction
            + ("Z" if offset == "+0000" else f"{offset[:3]}:{offset[3:]}")
        )

    def stored(self, moment: int) -> str:
        """Format a timestamp for a row that was read back."""
        return datetime.fromtimestamp(moment // SECOND, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
