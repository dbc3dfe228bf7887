"""The recent changes that may have narrowed a token's access, as the revocation list reports them.

A change only says that earlier checks are outdated. The delegation service then judges the token itself, so the filter
needs no copy of its rules, and a grant that resumes works again.
"""

from __future__ import annotations

import hashlib
import threading
from collections import OrderedDict
from collections.abc import Sequence
from functools import lru_cache
from typing import NamedTuple

from moorage_auth.transport import Json

from .claims import MAX_TOKEN_LIFETIME

UNCHANGED = 0


class _Change(NamedTuple):
    version: int
    learned_at: float


class Changes:
    """Versions take the place of times here, so that no two clocks are compared."""

    def __init__(self) -> None:
        self.version = UNCHANGED
        """Grows whenever this worker learns of changes."""
        self._changes: OrderedDict[str, _Change] = OrderedDict()
        self._lock = threading.Lock()

    def add(self, digests: Sequence[str], now: float) -> None:
        """Note changes. Only age removes one, so a node that lists fewer changes cannot bring a token back."""
        with self._lock:
            self.version += 1
            change = _Change(self.version, now)
            for digest in digests:
                self._changes[digest] = change
                self._changes.move_to_end(digest)

            while self._changes and now - next(iter(self._changes.values())).learned_at > MAX_TOKEN_LIFETIME:
                self._changes.popitem(last=False)

    def last_version(self, claims: Json) -> int:
        """Return the version of the latest change that concerns a token, or UNCHANGED."""
        changes = (self._changes.get(_digest(subject)) for subject in _subjects(claims))
        return max((change.version for change in changes if change), default=UNCHANGED)


def _subjects(claims: Json) -> list[str]:
    grant_id = claims["delegation_context"].get("grant_id")
    subjects = [f"grant/{grant_id}" if grant_id else "operations"]
    if client_id := claims.get("client_id"):
        subjects.append(f"client/{client_id}")
    return subjects


@lru_cache(maxsize=4096)
def _digest(subject: str) -> str:
    return hashlib.sha256(subject.encode()).hexdigest()[:16]
