"""Format the result of an audit."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import Final

from moorage.core.meta import JsonObject
from moorage.core.printable import printable

from .findings import SEVERITIES, Finding, Gap, Result

_MAX_LINES: Final = 20
"""Per kind of finding or gap, in text."""


@dataclass(frozen=True, slots=True)
class AuditReport:
    url: str
    findings: Sequence[Finding]
    gaps: Sequence[Gap]
    requests: int
    checks: Mapping[str, tuple[Result, str]]
    """The result of each check, with its reason."""
    needs: Mapping[str, str] = field(default_factory=dict)
    """The missing option of each check that lacks only that. In text, these checks share one line."""

    def reaches(self, severity: str) -> bool:
        """Whether a finding is at least that severe. None reaches `never`."""
        return severity != "never" and any(finding.reaches(severity) for finding in self.findings)

    @property
    def counts(self) -> dict[str, int]:
        counts = Counter(finding.severity for finding in self.findings)
        return {severity: counts[severity] for severity in SEVERITIES}

    @property
    def is_complete(self) -> bool:
        """Whether the audit saw everything that it is designed to see."""
        return all(gap.id in ("outside-api", "skipped") for gap in self.gaps)

    def to_wire(self) -> JsonObject:
        return {
            "url": self.url,
            "complete": self.is_complete,
            "requests": self.requests,
            "counts": self.counts,
            "findings": [
                {
                    "id": item.id,
                    "object": item.object,
                    "message": item.message,
                    "severity": item.severity,
                    **item.repair.to_wire(),
                }
                for item in self.findings
            ],
            "checks": [{"id": id, "result": result, "reason": reason} for id, (result, reason) in self.checks.items()],
            "notSeen": [gap._asdict() for gap in self.gaps],
        }

    def to_text(self) -> str:
        return "\n".join(map(printable, self._lines()))

    def _lines(self) -> Iterator[str]:
        for (id, severity), findings in groupby(self.findings, lambda item: (item.id, item.severity)):
            yield f"{severity.upper()}  {id}"
            yield from _with_repairs([*findings])
            yield ""

        yield "CHECKS"
        for id, (result, reason) in self.checks.items():
            if id not in self.needs:
                yield f"  {id:17}  {result.replace('-', ' '):12}  {reason}"
        if options := dict.fromkeys(self.needs.values()):
            yield f"  To decide {len(self.needs)} more, add {' and '.join(options)}."
        yield ""

        yield "NOT SEEN"
        for id in dict.fromkeys(gap.id for gap in self.gaps):
            yield from _shortened([f"{gap.object}: {gap.reason}" for gap in self.gaps if gap.id == id])
        yield ""

        yield f"{self.url}: {'; '.join(self._summary())}"

    def _summary(self) -> Iterator[str]:
        yield ", ".join(f"{count} {'to verify' if name == 'verify' else name}" for name, count in self.counts.items())

        if undecided := self._checks_with(Result.CANNOT_TELL):
            yield f"cannot tell for {len(undecided)} of {len(self.checks)} security checks"
        if unchecked := self._checks_with(Result.NOT_CHECKED):
            yield f"not checked: {', '.join(unchecked)}"
        if not self.is_complete:
            yield "the audit is incomplete"

    def _checks_with(self, wanted: Result) -> list[str]:
        return [id for id, (result, _) in self.checks.items() if result is wanted]


def _with_repairs(findings: Sequence[Finding]) -> Iterator[str]:
    """List the findings of one kind, and each repair after those that share it."""
    for repair, sharing in groupby(findings[:_MAX_LINES], lambda finding: finding.repair):
        yield from (f"  {finding.object}: {finding.message}" for finding in sharing)
        yield from repair.lines()

    yield from _omitted(len(findings))


def _shortened(lines: Sequence[str]) -> Iterator[str]:
    yield from (f"  {line}" for line in lines[:_MAX_LINES])
    yield from _omitted(len(lines))


def _omitted(count: int) -> Iterator[str]:
    if count > _MAX_LINES:
        yield f"  and {count - _MAX_LINES} more, which `-o json` lists"
