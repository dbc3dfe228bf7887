"""The terms of an audit: findings, the results of its checks, and gaps in what it saw."""

from __future__ import annotations

from enum import StrEnum
from typing import Final, NamedTuple, Protocol

SEVERITIES: Final = ("dangerous", "broken", "verify", "stale")
"""Most severe first. `verify` marks a danger that depends on something that the API does not show."""


class Kind(NamedTuple):
    severity: str
    fix: str


class AnyFinding(Protocol):
    @property
    def id(self) -> str: ...

    @property
    def severity(self) -> str: ...

    @property
    def object(self) -> str: ...

    @property
    def message(self) -> str: ...

    @property
    def fix(self) -> str: ...


def reaches(finding: AnyFinding, severity: str) -> bool:
    return SEVERITIES.index(finding.severity) <= SEVERITIES.index(severity)


class Gap(NamedTuple):
    """Something that the audit did not see. `id` is stable."""

    id: str
    object: str
    reason: str


class Result(StrEnum):
    AFFECTED = "affected"
    NOT_AFFECTED = "not-affected"
    CANNOT_TELL = "cannot-tell"
    NOT_CHECKED = "not-checked"
