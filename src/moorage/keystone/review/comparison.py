"""Find who gained and who lost what since an earlier review. A change counts only if both could see that access."""

from collections.abc import Iterable
from dataclasses import replace
from operator import attrgetter

from .model import ASSIGNED, MAPPED, OWN_CREDENTIALS, UNLISTED, Changes, Review, Row, Source


class BlindSpots:
    """Tells whether the absence of a row from a review proves nothing."""

    def __init__(self, review: Review) -> None:
        self._review = review
        self._owners = {row.person.id for row in review.rows if row.source in ASSIGNED}

        hiding = [row for row in review.groups or () if row.person.state]
        self._roles = {(row.person.state, row.role.id, row.scope.id) for row in hiding}
        self._scopes = {(state, scope) for state, _, scope in self._roles}

    def hide(self, row: Row) -> bool:
        if not self._review.unread.isdisjoint(_possible_sources(row)):
            return True
        if row.person.is_group:
            return self._review.groups is None

        is_guest = row.person.kind == "guest"
        states = (UNLISTED, MAPPED) if is_guest else (UNLISTED,)
        if row.source in OWN_CREDENTIALS and row.person.id not in self._owners:  # only an owner's are read
            return any((state, row.scope.id) in self._scopes for state in states)

        is_on_system = is_guest and (MAPPED, row.role.id, "all") in self._roles  # that reaches every scope
        is_in_group = any((state, row.role.id, row.scope.id) in self._roles for state in states)
        return row.source in ASSIGNED and (is_in_group or is_on_system)


def _possible_sources(row: Row) -> set[Source]:
    """Return the sources that must have been read to show that this access does not exist."""
    through_groups = {Source.GROUP, Source.MAPPED_GROUP} if row.person.kind == "guest" else {Source.GROUP}
    if row.source in ASSIGNED:
        return {Source.DIRECT, *through_groups}
    if row.source in OWN_CREDENTIALS:  # their owners' roles select them
        return {row.source, *through_groups}
    return {row.source}


def compare(review: Review, old: Review) -> Review:
    """Return the review with its changes, and with the date on which each access was first seen."""
    # Nothing will ever show that a mapped membership has ended, so only one report names it.
    carried = (row for row in (old.changes.unconfirmed if old.changes else ()) if row.source != Source.MAPPED_GROUP)
    old_rows = [*old.rows, *carried]
    first_seen = {row.access: row.first_seen for row in old_rows}
    rows = [row._replace(first_seen=first_seen.get(row.access, row.first_seen)) for row in review.rows]

    changes = Changes(old.date)
    _add_gains(changes, rows, _by_access(old_rows), BlindSpots(old))
    _add_losses(changes, old_rows, replace(review, rows=rows))
    return replace(review, rows=rows, changes=changes)


def _add_gains(changes: Changes, rows: list[Row], earlier: dict[tuple[str, ...], Row], blind: BlindSpots) -> None:
    for access, row in _by_access(row for row in rows if row.is_usable).items():
        before = earlier.get(access)
        if before and before.is_usable:
            continue

        if before and row.person.state == "unknown":  # they may still be disabled
            changes.unconfirmed.append(before)
        elif not before and (blind.hide(row) or row.person.state == UNLISTED):  # that group may have been listed
            changes.newly_seen.append(row)
        else:
            changes.gained.append(row)


def _add_losses(changes: Changes, old_rows: list[Row], review: Review) -> None:
    current = _by_access([*review.rows, *(review.groups or ())])
    blind = BlindSpots(review)

    for row in sorted(_by_access(row for row in old_rows if row.is_usable).values(), key=attrgetter("order")):
        if now := current.get(row.access):
            changes.lost.extend(() if now.is_usable else [now])  # its note has the reason
        else:
            (changes.unconfirmed if blind.hide(row) else changes.lost).append(row)


def _by_access(rows: Iterable[Row]) -> dict[tuple[str, ...], Row]:
    """Return the first row of each access."""
    found: dict[tuple[str, ...], Row] = {}
    for row in rows:
        found.setdefault(row.access, row)
    return found
