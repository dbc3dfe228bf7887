"""Lay a review out as a table, for a terminal or a spreadsheet."""

import csv
import io
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final

from moorage.keystone.review.folding import labels_of
from moorage.keystone.review.model import Review, Row
from moorage.openstack.audit.findings import Gap

HEADER: Final = ("PERSON", "ROLE", "SCOPE", "SOURCE", "DECLARED", "FIRST SEEN", "NOTE", "CONTACT")
_FORMULA_STARTS: Final = ("=", "+", "-", "@", "\t", "\r", "\n")


def cells_of(row: Row, labels: Mapping[str, str]) -> tuple[str, ...]:
    person = labels[row.person.id]
    return person, row.role.name, str(row.scope), row.reason, row.declared, row.first_seen, row.note, row.person.contact


def changed_rows(review: Review, narrow: Callable[[list[Row]], list[Row]] = list) -> list[tuple[str, Row]]:
    """Label each change. Administrators come first, whether they have gained or lost."""
    changes = review.changes
    if changes is None:
        return []

    kinds = {"gained": changes.gained, "newly seen": changes.newly_seen}
    kinds |= {"lost": changes.lost, "unconfirmed": changes.unconfirmed}
    return sorted(((kind, row) for kind, rows in kinds.items() for row in narrow(rows)), key=lambda pair: pair[1].order)


def labels_in(review: Review) -> dict[str, str]:
    return labels_of(row.person for row in (*(row for _, row in changed_rows(review)), *review.rows))


def table(review: Review) -> tuple[tuple[str, ...], list[tuple[str, ...]]]:
    """Return a header and the rows. After a comparison, they are only the changes."""
    labels = labels_in(review)
    if review.changes:
        return ("CHANGE", *HEADER), [(kind, *cells_of(row, labels)) for kind, row in changed_rows(review)]
    return HEADER, [cells_of(row, labels) for row in review.rows]


def csv_text(
    header: Sequence[str], rows: Sequence[Sequence[str]], gaps: Sequence[Gap], about: Mapping[str, str] | None = None
) -> str:
    """Return the table, followed by rows that say what it covers."""
    padding = ("",) * (len(header) - 3)
    not_seen = (("NOT SEEN", gap.object, gap.reason, *padding) for gap in gaps)
    return spreadsheet([header, *rows, *not_seen, *(("ABOUT", *item, *padding) for item in (about or {}).items())])


def spreadsheet(rows: Iterable[Sequence[str]]) -> str:
    """A byte order mark makes a spreadsheet read UTF-8, and an apostrophe keeps a name from running as a formula."""
    stream = io.StringIO()
    stream.write("\ufeff")
    csv.writer(stream).writerows(
        [f"'{cell}" if cell.lstrip(" ").startswith(_FORMULA_STARTS) else cell for cell in row] for row in rows
    )
    return stream.getvalue()
