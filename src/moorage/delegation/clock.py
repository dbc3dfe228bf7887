"""Notice a wrong clock, which would expire revocations and used JWT-SVIDs too early, or accept expired tokens."""

import time
from collections import deque
from collections.abc import Callable
from typing import Final

import structlog

from .config import MAX_CLOCK_SKEW
from .errors import WrongClock

SETTLING_SECONDS: Final = 3600
_READINGS: Final = 4
"""Each login of the account gives two readings, which a load balancer can take from different Keystones."""
_SLOW_LOGIN: Final = 5
"""Seconds from which a reading is too vague to show that this node is not behind."""
_log = structlog.get_logger(__name__)


class KeystoneClock:
    """Compares this node's clock with the issue times of the tokens that Keystone gives it.

    A `Date` header would not do, because uWSGI sends none, and a proxy's shows the proxy's clock.
    """

    def __init__(self) -> None:
        # Offsets from the monotonic clock, so that a later step of the wall clock shows at once.
        self._readings: deque[tuple[float, float]] = deque(maxlen=_READINGS)

    def record(self, issued_at: float, sent_at: float) -> None:
        """Note a token that has just arrived. `sent_at` is the monotonic time of its request."""
        self._readings.append((issued_at - time.monotonic(), issued_at + 1 - sent_at))  # Keystone drops the fraction

    def leads(self) -> list[tuple[float, float]]:
        """For each reading, the least and the most seconds by which Keystone can be ahead of this node."""
        own = time.time() - time.monotonic()
        return [(least - own, most - own) for least, most in self._readings]

    def check(self) -> None:
        """Raise WrongClock if there are readings, and every one contradicts this node's clock."""
        leads = self.leads()
        if leads and not any(map(_is_tolerable, leads)):
            raise WrongClock(min(leads[-1], key=abs))

    def is_confirmed(self) -> bool:
        """Whether there are readings and all agree. One is not enough, because a Keystone may share the host."""
        leads = self.leads()
        return bool(leads) and all(map(_is_tolerable, leads))

    def earliest(self) -> float:
        """A time that both this node and Keystone have reached."""
        return time.time() + min([0, *(least for least, _ in self.leads())])

    def latest(self) -> float:
        """This node's time, or Keystone's if that may be later. No token that exists is newer."""
        return time.time() + max([0, *(most for least, most in self.leads() if least > 0 or most > _SLOW_LOGIN)])


def _is_tolerable(lead: tuple[float, float]) -> bool:
    least, most = lead
    return least <= MAX_CLOCK_SKEW and most >= -MAX_CLOCK_SKEW


class ClockWatch:
    """Notices a forward step, also one that Keystone's clock takes too."""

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
