"""Check that a review is signed, and that everyone who was marked for removal has lost the access."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from moorage.core.errors import InputError
from moorage.keystone.review.comparison import BlindSpots
from moorage.keystone.review.folding import label_key
from moorage.keystone.review.model import OWN_CREDENTIALS, Review, Row

from .decisions import OF_OWNER, Decision, Line, Signing, read_lines


@dataclass
class Verdict:
    """`attested` are the removals that only a lead's word shows."""

    decisions: Counter[Decision] = field(default_factory=Counter)
    problems: list[str] = field(default_factory=list)
    attested: list[str] = field(default_factory=list)


class Verifier:
    def __init__(self, folder: Path, signing: Signing, now: Review) -> None:
        self._folder = folder
        self._signing = signing
        self._labels = signing.labels
        self._blind = BlindSpots(now)
        self._hiding_groups = [row for row in now.groups or () if row.person.state and row.is_usable]
        self._locked_out = {row.person.id for row in now.rows if not row.person.can_log_in}
        self._verdict = Verdict()

        current = [*now.rows, *(now.groups or ())]
        self._in_file = signing.lines(current)
        self._on_scope = {
            (row.person.id, row.scope.id): row
            for row in reversed(current)
            if row.is_usable and row.source not in OWN_CREDENTIALS
        }

    def verify(self) -> Verdict:
        for file, people in sorted(self._signing.lines(self._signing.review.rows).items()):
            path = self._folder / file
            try:
                lines = read_lines(path, self._signing.stamp)
            except InputError as error:
                self._verdict.problems.append(str(error))
            else:
                self._verdict.problems += self._problems(path, people, lines)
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
                yield f"{place} has no decision. Write keep or remove in the first column"
            elif why := self._why_not_in_effect(Decision(own[0].decision), path.name, rows, place):
                yield f"{place} {why}"

        for line, *_ in by_person.values():
            yield f"{path}:{line.number}: names nobody of this review. Restore the line, or delete it"

    def _why_not_in_effect(self, decision: Decision, file: str, rows: Sequence[Row], place: str) -> str:
        self._verdict.decisions[decision] += 1
        if decision is Decision.KEEP:
            return ""

        if kept := self._remaining(file, rows[0]):
            return f"still has {kept.role.name} on {kept.scope} ({kept.reason}). Remove that access"
        if not any(self._may_remain(file, row) for row in rows):
            return ""

        if decision is Decision.REMOVED:
            self._verdict.attested.append(place)
            return ""
        return (
            "may still have the access, because Keystone does not show all its sources. Remove them in the directory"
            " or at the identity provider, and then write removed"
        )

    def _remaining(self, file: str, signed: Row) -> Row | None:
        """Another role, or the same one from another source, is no removal."""
        if file != OF_OWNER:
            return self._on_scope.get((signed.person.id, signed.scope.id))
        return next(iter(self._in_file[file][signed.person.id]), None)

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
