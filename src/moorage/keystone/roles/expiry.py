"""Decide when a role ends, from its `expiresAt` line and from the status record of earlier lines.

The record outlives the line, so that neither a lost line nor a revert extends a role.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject, status_of
from moorage.core.timestamps import format_timestamp
from moorage.keystone.types.expiry import Expiry
from moorage.openstack.identity.names import folded
from moorage.schema.fielderror import invalid
from moorage.schema.review import Finding, Remark

NEVER: Final = "never"
_REMEMBERED_FOR: Final = timedelta(days=30)
"""How long after its end the record keeps a role that has left the file."""
_UNREADABLE: Final = datetime.fromtimestamp(0, UTC)
"""A value that bypassed admission grants nothing."""


class Term(NamedTuple):
    """One role of one entry. `written` is its `expiresAt`, `role` describes it, and `path` leads to the entry."""

    key: str
    written: str | None
    role: object
    path: str


def key_of_role(*names: str) -> str:
    return "".join(f"{folded(name)}/" for name in names)


def written_time(text: str) -> datetime:
    try:
        time = datetime.fromisoformat(text)
        return time.replace(tzinfo=time.tzinfo or UTC, microsecond=0).astimezone(UTC)
    except ValueError, OverflowError:
        return _UNREADABLE


def end_of(written: str | None) -> str:
    """Return a line's time in UTC, or "" if it has none."""
    return "" if written is None or written == NEVER else format_timestamp(written_time(written))


@dataclass(frozen=True, slots=True)
class Expiries:
    """The ends of one resource's roles. `dated` are its declared roles that have one, and `ended` are keys."""

    record: Mapping[str, Expiry] = field(default_factory=dict)
    dated: tuple[Term, ...] = ()
    ended: frozenset[str] = frozenset()

    @property
    def status(self) -> JsonObject:
        upcoming = (self.record[term.key].at for term in self.dated if term.key not in self.ended)
        record = {key: item.to_wire() for key, item in self.record.items()}
        return {"expiries": record or None, "nextExpiry": min(upcoming, default=None)}

    def describe(self, term: Term) -> str:
        at = self.record[term.key].at
        text = f"{term.role} {'expired' if term.key in self.ended else 'expires'} at {at}"
        if end_of(term.written) == at:
            return text
        return f"{text}, as an earlier line said; to change that, write a new time or {NEVER} in {term.path}.expiresAt"


def expiries_of(terms: Iterable[Term], stored: Mapping[str, Expiry] | None, now: datetime) -> Expiries:
    """Combine the lines with the stored record. Of several times for one role, the earliest counts."""
    stored = stored or {}
    declared: dict[str, Term] = {}
    lines = defaultdict(set)
    for term in terms:
        declared.setdefault(term.key, term)
        if term.written:
            lines[term.key].add(term.written)

    oldest = format_timestamp(now - _REMEMBERED_FOR)
    record = {key: item for key, item in stored.items() if key not in lines and (key in declared or item.at > oldest)}

    current = format_timestamp(now)
    for key, written in lines.items():
        if at := min(filter(None, map(end_of, written)), default=""):
            record[key] = _edited(stored.get(key), at, current)

    ended = frozenset(key for key, item in record.items() if item.at <= current)
    return Expiries(record, tuple(term for key, term in declared.items() if key in record), ended)


def _edited(stored: Expiry | None, at: str, now: str) -> Expiry:
    if stored is None:
        return Expiry(at=at)
    if at < stored.at:
        return Expiry(at=at, replaced=stored.at)

    is_late_revert = at == stored.replaced and stored.at <= now
    return stored if at == stored.at or is_late_revert else Expiry(at=at)


def recorded_times(obj: JsonObject) -> Iterator[datetime]:
    """Yield the times at which a resource needs a reconcile."""
    return (datetime.fromisoformat(item["at"]) for item in (status_of(obj).get("expiries") or {}).values())


def check_terms(terms: Iterable[Term], old: Iterable[Term], now: datetime) -> Iterator[Finding]:
    """Validate each entry's line once, and warn of the lines that are lost. `old` are those of the stored resource."""
    earlier = {term.key: term.written for term in old if term.written not in (None, NEVER)}

    findings: dict[str, Finding] = {}
    for term in terms:
        path = f"{term.path}.expiresAt"
        if finding := _check_line(path, term.written, now) if term.written else None:
            findings[path] = finding
        elif not term.written and term.key in earlier:
            fix = f"To make it permanent, write expiresAt: {NEVER}"
            findings[path] = f"{path}: is no longer set, and the entry still ends at {earlier[term.key]}. {fix}"
    yield from findings.values()


def _check_line(path: str, text: str, now: datetime) -> Finding | None:
    if text == NEVER:
        return None

    time = written_time(text)
    if time == _UNREADABLE:
        example = format_timestamp(now.replace(hour=0, minute=0, second=0) + timedelta(days=14))
        return invalid(path, text, f'must be a time with a zone, such as "{example}", or {NEVER}')
    if datetime.fromisoformat(text).tzinfo is None:
        return invalid(path, text, f'has no time zone. If you mean UTC, write expiresAt: "{format_timestamp(time)}"')
    return Remark(f"{path}: has passed, so the entry gives no role. Delete the entry") if time <= now else None
