"""A rule's answer that its part of the service is as wanted."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Satisfied:
    """A rule's result when its condition is True."""

    reason: str
    message: str = ""
