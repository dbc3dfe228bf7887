"""Notice a forward step of the wall clock, which would expire revocations and used JWT-SVIDs too early."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final

import structlog

from .config import MAX_CLOCK_SKEW

SETTLING_SECONDS: Final = 3600
_log = structlog.get_logger(__name__)


class ClockWatch:
    def __init__(self, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._monotonic = monotonic
        self._trusted_at = monotonic()
        self._offset = time.time() - self._trusted_at

    def is_trusted(self) -> bool:
        """False from a forward step until the clock is set back or an hour has passed. Call this regularly."""
        now = self._monotonic()
        step = time.time() - now - self._offset
        if step > MAX_CLOCK_SKEW and now - self._trusted_at < SETTLING_SECONDS:
            _log.warning("clock_stepped_forward", seconds=int(step))
            return False

        self._trusted_at = now
        self._offset += step
        return True
