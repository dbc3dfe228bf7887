"""Find who gained and who lost what since an earlier review."""

from collections.abc import Iterable
from dataclasses import replace
from operator import attrgetter

from .model import ASSIGNED, Changes, Review, Row, Source


def compare(review: Review, old: Review) -> Review:
    """Return the review with its changes, and with the date on which each access was first seen."""
    old_rows = [*old.rows, *(old.changes.unconfirmed if old.changes else ())]
    first_seen = {row.access: row.first_seen for row in old_rows}
    rows = [row._replace(first_seen=first_seen.get(row.access, row.first_seen)) for row in review.rows]

    before, after = _usable(old_rows), _usable(rows)
    gained = [row for access, row in after.items() if access not in before]
    gone = sorted((row for access, row in before.items() if access not in after), key=attrgetter("order"))

    lost: list[Row] = []
    unconfirmed: list[Row] = []
    listed = {row.access for row in rows}  # such as those of a user who has been disabled
    for row in gone:
        is_confirmed = row.access in listed or review.unread.isdisjoint(_possible_sources(row))
        (lost if is_confirmed else unconfirmed).append(row)

    return replace(review, rows=rows, changes=Changes(old.date, not old.gaps, gained, lost, unconfirmed))


def _usable(rows: Iterable[Row]) -> dict[tuple[str, ...], Row]:
    """Return the first row of each access."""
    found: dict[tuple[str, ...], Row] = {}
    for row in rows:
        if row.is_usable:
            found.setdefault(row.access, row)
    return found


def _possible_sources(row: Row) -> set[Source]:
    """Return the sources that must have been read to show that this access has ended."""
    through_groups = {Source.GROUP, Source.MAPPED_GROUP} if row.person.kind == "guest" else {Source.GROUP}
    if row.source in ASSIGNED:
        return {Source.DIRECT, *through_groups}
    if row.source in (Source.APPLICATION_CREDENTIAL, Source.EC2_CREDENTIAL):  # their owners' roles select them
        return {row.source, *through_groups}
    return {row.source}
