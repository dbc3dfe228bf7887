"""The results of the monitor's checks."""

from __future__ import annotations

from typing import Any

TIMEOUT = 10
"""Seconds that a check waits for one response."""

Facts = dict[str, Any]


class Fault(Exception):
    """A failed check, with the reason and message for the service's condition."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason, self.message = reason, message


class Full(Fault):
    """The storage has no space left. The service must run all the same, so that users can free space."""

    def __init__(self, reason: str, message: str, facts: Facts) -> None:
        super().__init__(reason, message)
        self.facts = facts
