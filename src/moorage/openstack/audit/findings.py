"""The terms of an audit: findings, the results of its checks, and gaps in what it saw."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import StrEnum
from typing import Final, NamedTuple, Protocol

from moorage.core.meta import JsonObject

SEVERITIES: Final = ("dangerous", "broken", "verify", "stale")
"""Most severe first. `verify` marks a danger that depends on something that the API does not show."""


class Kind(NamedTuple):
    severity: str
    fix: str


class Repair(NamedTuple):
    advice: str
    id: str = ""
    """Stable, and set if there are commands."""
    commands: Sequence[str] = ()
    """Shell commands. Each may run only if the previous one has succeeded."""
    placeholders: Sequence[str] = ()
    """The words in the commands that stand for unknown values."""

    @property
    def command(self) -> str:
        """Empty if a name in it has control characters, because escaping those would name another object."""
        command = " && ".join(self.commands)
        return command if command.isprintable() else ""

    def __str__(self) -> str:
        return f"{self._introduction} `{self.command}`" if self.command else self.advice

    def to_wire(self) -> JsonObject:
        if not self.command:
            return {"fix": self.advice}

        details = {"id": self.id, "command": self.command, "placeholders": [*self.placeholders]}
        return {"fix": str(self), "repair": details}

    def lines(self) -> Iterator[str]:
        if not self.command:
            yield f"  Fix: {self.advice}."
            return

        yield f"  Fix: {self._introduction}"
        yield from (f"    {command} &&" for command in self.commands[:-1])
        yield f"    {self.commands[-1]}"

    @property
    def _introduction(self) -> str:
        return f"{self.advice}. Fill in {' and '.join(self.placeholders)}:" if self.placeholders else f"{self.advice}:"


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
    def repair(self) -> Repair: ...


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
