"""Write and read the files in which teams' leads decide about each person. They are stored data, in format 1.

The folder's report says who must be decided. A file contributes only the decisions, so no edit can hide a person.
"""

import csv
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from enum import StrEnum
from pathlib import Path
from typing import Final, NamedTuple

from moorage.app.offline.new_files import write_new
from moorage.core.errors import InputError
from moorage.keystone.importing.result import resource_name
from moorage.keystone.review.folding import label_key, labels_of, without_implied
from moorage.keystone.review.model import OWN_CREDENTIALS, UNDECLARED, Place, Review, Row
from moorage.runtime.manifests.files import text_of

from .coverage import covered
from .locations import Locations
from .stored import REPORT, json_lines, reading_report, review_in
from .tables import changed_rows, spreadsheet

FORMAT: Final = 1
OF_OWNER: Final = "administrators.csv"
_HEADER: Final = ("decision", "person", "contact", "access", "note")
_HEADER_LINE: Final = re.compile(r'^"?decision"? *([,;\t])', re.IGNORECASE | re.MULTILINE)
_NAMED_GAPS: Final = 10


class Decision(StrEnum):
    KEEP = "keep"
    REMOVE = "remove"
    REMOVED = "removed"
    """The lead attests a removal that Keystone cannot show."""


class Line(NamedTuple):
    number: int
    person: str
    decision: str


class Signing(NamedTuple):
    """A review, and the file of each project that has its own, by the project's ID."""

    review: Review
    files: Mapping[str, str]

    @property
    def stamp(self) -> str:
        """Ties a file to its review, so that the copy of an earlier signed file decides nothing."""
        return f"# Access review {self.review.coverage.time} (format {FORMAT})"

    @property
    def labels(self) -> dict[str, str]:
        return labels_of(row.person for row in self.review.rows)

    def file_of(self, row: Row) -> str:
        """The role admin reaches beyond its project, so no team decides about it."""
        return OF_OWNER if row.is_admin else self.files.get(row.scope.id, OF_OWNER)

    def lines(self, rows: Iterable[Row]) -> dict[str, dict[str, list[Row]]]:
        """Sort the access that needs a decision by its file, and by its person's ID."""
        found: dict[str, dict[str, list[Row]]] = defaultdict(lambda: defaultdict(list))
        for row in without_implied([row for row in rows if row.is_usable and row.source not in OWN_CREDENTIALS]):
            found[self.file_of(row)][row.person.id].append(row)
        return found


def project_file(name: str) -> str:
    return f"project-{name}.csv"


def check_folder(out: Path) -> None:
    if out.exists() and (not out.is_dir() or any(out.iterdir())):
        raise InputError(str(out), "is not an empty folder", "Name a new folder with --out, such as reviews/2030-Q1")


def write_folder(out: Path, review: Review, locations: Locations) -> list[Path]:
    """Return the files to sign. With manifests, only a project that one of them declares has its own."""
    files: dict[str, str] = {}
    taken = set()
    for place in sorted({row.scope for row in review.rows if row.scope.kind == "project"}):
        name = locations.team_of(place) if review.coverage.manifests else resource_name(place.name)
        if name:
            files[place.id] = project_file(resource_name(f"{name[:30]}-{place.id}") if name in taken else name)
            taken.add(name)

    signing = Signing(review, files)
    texts = {out / name: spreadsheet(rows) for name, rows in _tables(signing)}
    report = json_lines(review, {"decisions": {"format": FORMAT, "files": files}})
    write_new(texts | {out / REPORT: "".join(f"{line}\n" for line in report)}, out)  # last, so that it proves the rest
    return sorted(texts)


def _tables(signing: Signing) -> Iterator[tuple[str, list[Sequence[str]]]]:
    review = signing.review
    labels = signing.labels
    new = {row.access for kind, row in changed_rows(review) if kind in ("gained", "newly seen")}
    with_credentials = {(row.person.id, row.scope.id) for row in review.rows if row.source in OWN_CREDENTIALS}

    not_seen = [f"# Not seen: {gap.object}: {gap.reason}" for gap in review.gaps[:_NAMED_GAPS]]
    not_seen += [f"# Not seen: more, as listed in {REPORT}"] if len(review.gaps) > _NAMED_GAPS else []
    about = [*(f"# {name}: {text}" for name, text in covered(review).items()), *not_seen]

    for file, people in signing.lines(review.rows).items():
        first = next(iter(people.values()))[0]
        subject = (
            "administrators, and all access that no team's file has"
            if file == OF_OWNER
            else f"{first.scope}, without administrators"
        )
        head = (signing.stamp, f"# For: {subject}", *about, "# Write keep or remove before each person")
        table: list[Sequence[str]] = [*([" ".join(line.split())] for line in head), _HEADER]

        for id, rows in sorted(people.items(), key=lambda item: label_key(labels[item[0]])):
            notes = {
                "new": any(row.access in new for row in rows),
                UNDECLARED: any(row.declared == UNDECLARED for row in rows),
                "has a credential": any((id, row.scope.id) in with_credentials for row in rows),
                rows[0].note: True,
            }
            access = "; ".join(dict.fromkeys(_describe(row, None if file == OF_OWNER else row.scope) for row in rows))
            cells = ("", labels[id], rows[0].person.contact, access, "; ".join(n for n in notes if n and notes[n]))
            table.append([" ".join(cell.split()) for cell in cells])
        yield file, table


def _describe(row: Row, project: Place | None) -> str:
    """One inherited role stands for all the projects that it reaches."""
    where = "" if project or row.inherited_from else f" on {row.scope}"
    return f"{row.role.name}{where} ({row.reason})"


def read_folder(folder: Path) -> Signing:
    with reading_report(folder) as report:
        if "decisions" not in report or not folder.is_dir():
            raise InputError(str(folder), "has no files to sign", "Name a folder that --out has written")
        if (found := report["decisions"]["format"]) != FORMAT:
            raise InputError(str(folder), f"has format {found}", "Read it with the release that wrote it")
        return Signing(review_in(report), {id: Path(name).name for id, name in report["decisions"]["files"].items()})


def read_lines(path: Path, stamp: str) -> list[Line]:
    """Raise InputError unless the file belongs to this review. A spreadsheet may have changed the separator."""
    text = re.sub(r"\r\n?", "\n", text_of(str(path))).lstrip("\ufeff")
    if stamp.casefold() not in text.casefold():
        raise InputError(str(path), f"lacks the line `{stamp}`", "Restore this review's file from git, and sign that")

    header = _HEADER_LINE.search(text)
    if header is None:
        raise InputError(str(path), f"lacks the line `{','.join(_HEADER)}`", "Restore it above the people")

    lines = []
    for number, line in enumerate(text.split("\n"), 1):
        (cells,) = csv.reader([line], delimiter=header[1])
        decision, person, *_ = (*cells, "", "")
        decision = decision.strip().casefold()
        if (decision or person.strip()) and decision != "decision" and not line.lstrip('" ').startswith(("#", "sep=")):
            lines.append(Line(number, label_key(person), decision))
    return lines
