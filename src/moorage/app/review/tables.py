"""Lay a review out as a table, for a terminal, a spreadsheet or a browser."""

import csv
import io
import json
from collections.abc import Iterator, Sequence
from importlib.resources import files
from typing import Final

from moorage.keystone.review.model import Review, Row
from moorage.openstack.audit.findings import Gap

HEADER: Final = ("PERSON", "ROLE", "SCOPE", "SOURCE", "DECLARED", "FIRST SEEN", "NOTE")
_FORMULA_STARTS: Final = ("=", "+", "-", "@", "\t", "\r", "\n")


def _cells(row: Row) -> tuple[str, ...]:
    return str(row.person), row.role.name, str(row.scope), row.reason, row.declared, row.first_seen, row.note


def _changed(review: Review) -> Iterator[tuple[str, ...]]:
    """Administrators come first, whether they have gained or lost."""
    if changes := review.changes:
        labelled = [*(("gained", row) for row in changes.gained), *(("lost", row) for row in changes.lost)]
        for change, row in sorted(labelled, key=lambda pair: pair[1].order):
            yield change, *_cells(row)


def table(review: Review) -> tuple[tuple[str, ...], list[tuple[str, ...]]]:
    """Return a header and the rows. After a comparison, they are only the changes."""
    if review.changes:
        return ("CHANGE", *HEADER), [*_changed(review)]
    return HEADER, [*map(_cells, review.rows)]


def summary(review: Review) -> str:
    usable = [row for row in review.rows if row.is_usable]
    people = {row.person.id for row in usable}
    administrators = {row.person.id for row in usable if row.role.name.lower() == "admin"}
    parts = [f"{len(people)} with access, {len(administrators)} of them with the role admin"]

    if changes := review.changes:
        parts.append(f"{len(changes.gained)} gained and {len(changes.lost)} lost since {changes.since}")
        if changes.unconfirmed:
            parts.append(f"{len(changes.unconfirmed)} earlier rows could not be checked")
        if not changes.was_complete:
            parts.append("the earlier review was incomplete, so a gain may be older")
    if review.gaps:
        parts.append("the review is incomplete")
    return f"{review.url}: {'; '.join(parts)}"


def csv_text(header: Sequence[str], rows: Sequence[Sequence[str]], gaps: Sequence[Gap]) -> str:
    """A byte order mark makes a spreadsheet read UTF-8, and an apostrophe keeps a name from running as a formula."""
    padding = ("",) * (len(header) - 3)
    rows = [*rows, *(("NOT SEEN", gap.object, gap.reason, *padding) for gap in gaps)]

    stream = io.StringIO()
    stream.write("\ufeff")
    writer = csv.writer(stream)
    writer.writerow(header)
    writer.writerows(
        [f"'{cell}" if cell.lstrip(" ").startswith(_FORMULA_STARTS) else cell for cell in row] for row in rows
    )
    return stream.getvalue()


def page(review: Review) -> str:
    """Return one HTML file, which loads nothing else. Its script shows the data only as text."""
    data = {
        "summary": summary(review),
        "date": review.date,
        "header": HEADER,
        "rows": [*map(_cells, review.rows)],
        "changes": [*_changed(review)],
        "notSeen": [f"{gap.object}: {gap.reason}" for gap in review.gaps],
    }
    template = files(__package__).joinpath("page.html").read_text()
    return template.replace("DATA_PLACEHOLDER", json.dumps(data, separators=(",", ":")).replace("<", "\\u003c"))
