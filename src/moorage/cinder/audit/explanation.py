"""The result of `moorage cinder explain-volume`, as text and as JSON."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.openstack.audit.findings import Gap, Repair

from .placement import Placement


class Cause(NamedTuple):
    id: str
    message: str
    repair: Repair


@dataclass(slots=True)
class Explanation:
    subject: str
    gaps: list[Gap]
    if_sound: str = ""
    """The conclusion if there is neither a cause nor a gap."""
    messages: list[str] = field(default_factory=list)
    """Cinder's own messages to the user, newest first."""
    pools: list[Placement] = field(default_factory=list)
    causes: list[Cause] = field(default_factory=list)
    limits: list[Gap] = field(default_factory=list)
    """Unchecked things that, unlike gaps, leave the result as it is."""

    @property
    def result(self) -> str:
        if self.causes:
            return "failed"
        return "not-checked" if self.gaps else "ok"

    def to_wire(self) -> JsonObject:
        return {
            "subject": self.subject,
            "result": self.result,
            "causes": [{"id": cause.id, "message": cause.message, **cause.repair.to_wire()} for cause in self.causes],
            "pools": [{"name": item.pool, "result": item.fit, "reason": item.reason} for item in self.pools],
            "messages": self.messages,
            "notSeen": [gap._asdict() for gap in self.gaps + self.limits],
        }

    def to_text(self) -> str:
        return "\n\n".join("\n".join(map(printable, lines)) for lines in self._paragraphs())

    def _paragraphs(self) -> Iterator[list[str]]:
        yield [self.subject, *(f"  Cinder said at {message}" for message in self.messages)]

        if self.pools:
            name_width = max(len(item.pool) for item in self.pools)
            fit_width = max(len(item.fit) for item in self.pools)
            rows = [f"  {item.pool:{name_width}}  {item.fit:{fit_width}}  {item.reason}" for item in self.pools]
            yield ["POOLS NOW", *rows]

        for cause in self.causes:
            yield [f"CAUSE  {cause.id}", f"  {cause.message}", *cause.repair.lines()]

        if unchecked := self.gaps + self.limits:
            yield ["NOT CHECKED", *(f"  {gap.object}: {gap.reason}" for gap in unchecked)]
        if self.result == "ok":
            yield [self.if_sound]
