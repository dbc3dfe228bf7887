"""Find the users whose access a plan changes, by reviewing the cloud with and without the plan's writes."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.keystone.access.api import Api
from moorage.keystone.backend_settings.compare.effects import Effect
from moorage.keystone.review.collect import read_holders, read_structure
from moorage.keystone.review.comparison import compare
from moorage.keystone.review.facts import Facts
from moorage.keystone.review.model import Filters, Review, Row
from moorage.keystone.review.reading import Reading
from moorage.keystone.review.roles import Declaration, assigned_rows
from moorage.openstack.identity.access import SYSTEM, scope_in
from moorage.openstack.identity.all_assignments import assignment_key
from moorage.openstack.identity.directory import is_mapped_id

from .assignments import assignment_at
from .changes import Change

_COUNTED_KINDS: Final = ("role_assignment", "project", "domain")


class AffectedUsers(NamedTuple):
    """`uncounted` describes the users who may be affected too, but whom Keystone cannot name."""

    gained: Sequence[Row] = ()
    lost: Sequence[Row] = ()
    uncounted: Sequence[str] = ()

    @property
    def counted(self) -> int:
        return len({row.person.id for row in (*self.gained, *self.lost)})

    def __str__(self) -> str:
        if not self.uncounted:
            return str(self.counted)
        return f"at least {self.counted}" if self.counted else "unknown"

    def to_wire(self) -> JsonObject:
        gained, lost = (
            [{"user": str(row.person), "role": row.role.name, "scope": str(row.scope)} for row in rows]
            for rows in (self.gained, self.lost)
        )
        return {"counted": self.counted, "uncounted": list(self.uncounted), "gained": gained, "lost": lost}


def affected_users(changes: Sequence[Change], api: Api) -> AffectedUsers:
    """Held changes count too, because a reviewer must know what forcing them would do."""
    if not any(change.effects for change in changes):
        return AffectedUsers()

    reading = Reading(api)
    before = read_structure(reading)
    after = _with_writes(before, changes)
    _keep_changed_scopes(before, after)

    # Both states share their groups and users, so each is read once.
    read_holders(reading, replace(before, assignments=[*before.assignments, *after.assignments]), Filters())
    old, new = (Review(api.url, "", _rows_of_users(facts)) for facts in (before, after))
    difference = compare(new, old).changes
    assert difference is not None

    unread = (f"the users in {gap.object}: {gap.reason}" for gap in reading.gaps)
    uncounted = dict.fromkeys((*_uncountable(changes, before), *unread))
    return AffectedUsers(difference.gained, difference.lost, tuple(uncounted))


def _rows_of_users(facts: Facts) -> list[Row]:
    return [row for row in assigned_rows(facts, lambda _: Declaration(), "") if not row.person.is_group]


def _with_writes(facts: Facts, changes: Sequence[Change]) -> Facts:
    objects = {"project": dict(facts.projects), "domain": dict(facts.domains)}
    assignments = {assignment_key(item): item for item in facts.assignments}

    for write in (change.write for change in changes if not change.temporary):
        if item := assignment_at(write.path):
            assignments.pop(assignment_key(item), None)
            if write.method != "DELETE":
                assignments[assignment_key(item)] = item
        elif write.kind in objects:
            planned = write.after or (write.before or {}) | {"enabled": False}  # nobody can use a deleted one
            objects[write.kind][planned["id"]] = planned

    return replace(facts, projects=objects["project"], domains=objects["domain"], assignments=[*assignments.values()])


def _keep_changed_scopes(before: Facts, after: Facts) -> None:
    """Drop the assignments that reach no scope whose access changes, so that their groups need not be read."""

    def reach(facts: Facts) -> set[tuple[object, ...]]:
        return {
            (place.kind, place.id, place.is_disabled, assignment_key(item))
            for item in facts.assignments
            for place in facts.places_reached(scope_in(item["scope"]))
        }

    changed = {(kind, id) for kind, id, *_ in reach(before) ^ reach(after)}
    if ("system", SYSTEM.id) in changed:  # a guest's system role reaches every scope
        return

    changed.add(("system", SYSTEM.id))
    for facts in (before, after):
        facts.assignments = [
            item
            for item in facts.assignments
            if any((place.kind, place.id) in changed for place in facts.places_reached(scope_in(item["scope"])))
        ]


def _uncountable(changes: Sequence[Change], facts: Facts) -> Iterator[str]:
    for change in changes:
        item = assignment_at(change.write.path)
        group = item.get("group") if item else None
        is_directory_group = group and is_mapped_id(group["id"]) and facts.groups.get(group["id"])
        is_local_group = group and not change.is_of_backend and facts.groups.get(group["id"])

        if group and not (is_directory_group or is_local_group):
            yield f"those who get {change.title} at a later login, or whose group Keystone does not know yet"
        elif change.effects and change.write.kind not in _COUNTED_KINDS:
            yield f"the users affected by {change.title}"
        elif Effect.RENAMES_PROJECT in change.effects:
            yield f"those whose clouds.yaml has the old name of {change.title}"
