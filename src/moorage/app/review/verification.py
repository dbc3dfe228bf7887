"""Check that a review is signed, and that everyone who was marked for removal has lost the access."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path

from moorage.core.errors import InputError
from moorage.core.timestamps import format_timestamp, utc_now
from moorage.keystone.review.comparison import BlindSpots
from moorage.keystone.review.folding import label_key
from moorage.keystone.review.model import ASSIGNED, UNDECLARED, Person, Review, Row
from moorage.keystone.review.roles import Locate, NamedAssignment

from .decisions import OF_OWNER, Decision, Line, Signing, read_lines


@dataclass
class Verdict:
    """`attested` are the removals that only a lead's word shows."""

    decisions: Counter[Decision] = field(default_factory=Counter)
    problems: list[str] = field(default_factory=list)
    attested: list[str] = field(default_factory=list)


class Verifier:
    def __init__(self, folder: Path, signing: Signing, now: Review, locate: Locate) -> None:
        self._folder = folder
        self._signing = signing
        self._locate = locate
        self._labels = signing.labels
        self._blind = BlindSpots(now)
        self._has_failed_reads = now.has_failed_reads
        self._hiding_groups = [row for row in now.groups or () if row.person.state and row.is_usable]
        self._group_roles = {(row.via, row.role.id, row.scope.id) for row in now.groups or ()}
        self._locked_out = {row.person.id for row in now.rows if not row.person.can_log_in}
        self._verdict = Verdict()

        self._current = defaultdict(list)
        for people in signing.lines([*now.rows, *(now.groups or ())]).values():
            for row in chain.from_iterable(people.values()):
                for key in _keys_of(row.person):
                    self._current[key].append(row)

    def verify(self) -> Verdict:
        files = self._signing.lines(self._signing.review.rows)
        for file, people in sorted(files.items()):
            path = self._folder / file
            try:
                lines = read_lines(path, self._signing.stamp)
            except InputError as error:
                self._verdict.problems.append(str(error))
            else:
                self._verdict.problems += self._problems(path, people, lines)

        for path in sorted(self._folder.glob("*.csv", case_sensitive=False)):
            if path.name not in files:
                self._verdict.problems.append(f"{path}: is no file of this review. Move its decisions, and delete it")
        return self._verdict

    def _problems(self, path: Path, people: dict[str, list[Row]], lines: Sequence[Line]) -> Iterator[str]:
        by_person = defaultdict(list)
        for line in lines:
            by_person[line.person].append(line)

        for id, rows in people.items():
            name = self._labels[id]
            own = by_person.pop(label_key(name), None)
            if not own:
                yield f"{path}: the line of {name} is missing. Restore it, and write keep or remove"
                continue

            place = f"{path}:{own[-1].number}: {name}"
            if len({line.decision for line in own}) > 1:
                yield f"{place} has another decision in line {own[0].number}. Delete one of the lines"
            elif own[0].decision not in Decision:
                written = f"the unknown decision {own[0].decision!r}" if own[0].decision else "no decision"
                yield f"{place} has {written}. Write keep or remove in the first column"
            elif why := self._why_not_in_effect(Decision(own[0].decision), path.name, rows, place):
                yield f"{place} {why}"

        for line, *_ in by_person.values():
            yield f"{path}:{line.number}: names nobody of this file. Correct it, or tell the owner and delete it"

    def _why_not_in_effect(self, decision: Decision, file: str, rows: Sequence[Row], place: str) -> str:
        self._verdict.decisions[decision] += 1
        if decision is Decision.KEEP:
            return ""

        if kept := self._remaining(file, rows[0]):
            return f"still has {kept.role.name} on {kept.scope} ({kept.reason}). Remove that access"
        if declared := next(filter(None, map(self._still_declared, rows)), ""):
            return f"has lost a role that {declared} still declares. Remove it there, or an apply may restore it"
        if not any(self._may_remain(file, row) for row in rows):
            return ""

        if self._has_failed_reads:
            return "may still have the access, because a request has failed. Repair what is NOT SEEN, and verify again"
        if decision is Decision.REMOVED:
            self._verdict.attested.append(place)
            return ""
        return (
            "may still have the access, because Keystone does not show all its sources. Remove them in the directory"
            " or at the identity provider, and then write removed"
        )

    def _remaining(self, file: str, signed: Row) -> Row | None:
        """Another role, or the same one from another source, is no removal."""
        rows = (row for key in _keys_of(signed.person) for row in self._current[key])
        if file == OF_OWNER:
            return next((row for row in rows if self._signing.file_of(row) == file), None)
        return next((row for row in rows if row.scope.id == signed.scope.id), None)

    def _still_declared(self, row: Row) -> str:
        """Return the line of a role that was only revoked by hand. Leaving a group leaves the group its role."""
        if row.source not in ASSIGNED or row.inherited_from or row.person.id in self._locked_out:
            return ""
        if (row.via, row.role.id, row.scope.id) in self._group_roles:
            return ""

        name, _, domain = row.via.rpartition("@")
        holder = ("group", name, domain) if row.via else ("user", row.person.name, row.person.domain)
        place, expires_at = self._locate(NamedAssignment(*holder, row.role.name, "", row.scope, inherited=False))
        has_expired = bool(expires_at) and expires_at <= format_timestamp(utc_now())
        return "" if place == UNDECLARED or has_expired else place

    def _may_remain(self, file: str, row: Row) -> bool:
        """A group with unknown members may give the signed role, or another that would count as remaining."""
        if row.person.id in self._locked_out:
            return False

        possible = [row]
        for group in self._hiding_groups:
            is_on_scope = group.scope.id == row.scope.id or group.scope.kind == "system"
            if is_on_scope and (file != OF_OWNER or self._signing.file_of(group._replace(scope=row.scope)) == file):
                possible.append(row._replace(role=group.role, source=group.source))
            elif group.is_admin and row.is_admin:
                possible.append(group._replace(person=row.person))
        return any(map(self._blind.hide, possible))


def _keys_of(person: Person) -> tuple[str, str]:
    """An account that is created again has a new ID, and the rejected name."""
    return person.id, label_key(str(person))
