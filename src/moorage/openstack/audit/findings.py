"""The terms of an audit: findings, the results of its checks, and gaps in what it saw."""

from collections.abc import Iterable, Iterator, Sequence
from enum import StrEnum
from typing import Final, NamedTuple

from moorage.core.errors import InputError, MoorageError, TransportError
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject

SEVERITIES: Final = ("dangerous", "broken", "verify", "stale")
"""Most severe first. `verify` marks a danger that depends on something that the API does not show."""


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
        """The commands as one shell line.

        It is empty if a name in it has control characters, because escaping those would name another object.
        """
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


class Finding(NamedTuple):
    kind: Kind
    object: str
    message: str
    repair: Repair
    backend: str = ""
    """The Cinder backend that it concerns, if there is one."""

    @property
    def id(self) -> str:
        return self.kind.id

    @property
    def severity(self) -> str:
        return self.kind.severity

    def reaches(self, severity: str) -> bool:
        return SEVERITIES.index(self.severity) <= SEVERITIES.index(severity)


class Kind(NamedTuple):
    id: str
    severity: str
    meaning: str
    """Markdown, for the table in the audit's reference page."""
    fix: str
    """The advice for findings without a repair of their own."""

    def found(self, object: str, message: str, repair: Repair | None = None, backend: str = "") -> Finding:
        return Finding(self, object, message, repair or Repair(self.fix), backend)


class Kinds(dict[str, Kind]):
    """One audit's kinds of finding by ID, in the order of its report."""

    def dangerous(self, id: str, meaning: str, fix: str = "") -> Kind:
        return self._declare(Kind(id, "dangerous", meaning, fix))

    def broken(self, id: str, meaning: str, fix: str = "") -> Kind:
        return self._declare(Kind(id, "broken", meaning, fix))

    def verify(self, id: str, meaning: str, fix: str = "") -> Kind:
        return self._declare(Kind(id, "verify", meaning, fix))

    def stale(self, id: str, meaning: str, fix: str = "") -> Kind:
        return self._declare(Kind(id, "stale", meaning, fix))

    def _declare(self, kind: Kind) -> Kind:
        assert kind.id not in self, f"{kind.id} is declared twice"
        self[kind.id] = kind
        return kind

    def in_order(self, findings: Iterable[Finding]) -> list[Finding]:
        order = {id: position for position, id in enumerate(self)}
        return sorted(findings, key=lambda finding: (order[finding.id], finding.object, finding.message))


class Gap(NamedTuple):
    """Something that the audit did not see. `id` is stable."""

    id: str
    object: str
    reason: str


_UNREAD: Final = ("failed", "truncated", "limit", "not-checked", "unsupported")


def failure_of(gaps: Sequence[Gap], access_advice: str) -> MoorageError | None:
    """Return the error that ends a command which found nothing, but could not look everywhere."""
    if parts := [gap.object for gap in gaps if gap.id == "forbidden"]:
        why = f"may not read the {join_limited(parts, 5)}, so these were not checked"
        return InputError("credentials", why, access_advice)

    unread = next((gap for gap in gaps if gap.id in _UNREAD), None)
    return unread and TransportError(unread.object, f"not checked: {unread.reason}")


class Result(StrEnum):
    AFFECTED = "affected"
    NOT_AFFECTED = "not-affected"
    CANNOT_TELL = "cannot-tell"
    NOT_CHECKED = "not-checked"
