"""Show when roles end. An edit of such a time sends no request, and changes access all the same."""

from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import NamedTuple

from moorage.core.meta import JsonObject, Key, is_terminating, key_of, status_of
from moorage.keystone.backend_settings.compare.effects import of_access
from moorage.keystone.roles.assignments import terms_of
from moorage.keystone.roles.expiry import NEVER, Expiries, Term, expiries_of
from moorage.keystone.roles.project_members import file_roles
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.project import KIND as PROJECT

from .changes import Change
from .overlay import Write


class EndDate(NamedTuple):
    kind: str
    key: Key
    role: str
    at: str
    has_passed: bool
    text: str

    def to_wire(self) -> JsonObject:
        owner = "backend" if self.kind == BACKEND.kind else "project"
        return {owner: str(self.key), "role": self.role, "expiresAt": self.at, "expired": self.has_passed}


def _terms(obj: JsonObject, now: datetime) -> tuple[list[Term], Expiries]:
    if obj["kind"] == BACKEND.kind:
        backend = BACKEND.parse(obj)
        terms, stored = [*terms_of(backend.spec)], backend.status.expiries
    else:
        project = PROJECT.parse(obj)
        terms, stored = [item.term for item in file_roles(project.spec)], project.status.expiries
    return terms, expiries_of(terms, stored, now)


def end_dates(objects: Sequence[JsonObject], now: datetime) -> list[EndDate]:
    """List the dated roles of backends and projects, with the earliest first."""
    found = []
    for obj in (obj for obj in objects if not is_terminating(obj)):
        _, expiries = _terms(obj, now)
        for term in expiries.dated:
            at = expiries.record[term.key].at
            has_passed = term.key in expiries.ended
            found.append(EndDate(obj["kind"], key_of(obj), str(term.role), at, has_passed, expiries.describe(term)))
    return sorted(found, key=lambda item: item.at)


def changed_end_dates(objects: Sequence[JsonObject], now: datetime) -> Iterator[Change]:
    """Compare each resource's lines with its stored status."""
    for obj in (obj for obj in objects if not is_terminating(obj)):
        stored = status_of(obj).get("expiries") or {}
        terms, expiries = _terms(obj, now)

        for term in {term.key: term for term in terms}.values():
            old = stored[term.key]["at"] if term.key in stored else None
            new = expiries.record[term.key].at if term.key in expiries.record else None
            if old == new:
                continue

            is_extended = old is not None and (new is None or new > old)
            write = Write("", "", "expiry", {} if old else None, {})
            fields = {"expiresAt": (old, new or NEVER)}
            effects = of_access(widens=is_extended, cuts=False)
            yield Change(key_of(obj), write, f"end date of {term.role}", fields, effects, False, False, obj["kind"])
