"""Compare the roles that a project grants by itself with its record of them, and with Keystone.

A role is recorded before it is granted, and stays recorded until Keystone no longer has it. A group gets a missing role
back. A user does not: someone may have offboarded them, and a directory gives the same ID to the next owner of a name.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from difflib import get_close_matches
from functools import cached_property
from typing import Final, NamedTuple

from moorage.keystone.roles.expiry import Expiries, key_of_role
from moorage.keystone.roles.project_members import FileRole
from moorage.keystone.roles.project_roles import REQUEST_FAILED
from moorage.keystone.roles.state import Obstacle
from moorage.keystone.types.project import DirectRole
from moorage.openstack.identity.access import Grant, Scope

_TYPO_SIMILARITY: Final = 0.8


class Resolved(NamedTuple):
    """What an entry's names lead to. `must_end` revokes the role that the entry has, because of the `obstacle`."""

    grant: Grant | None = None
    obstacle: Obstacle | None = None
    is_consented: bool = False
    must_end: bool = False


class Member(NamedTuple):
    """One record to store. `entry` is None once the role has left the file or has expired."""

    record: DirectRole
    grant: Grant | None
    entry: FileRole | None = None
    obstacle: Obstacle | None = None
    must_end: bool = False

    @property
    def role(self) -> FileRole:
        return self.entry or entry_of(self.record)


def entry_of(record: DirectRole) -> FileRole:
    return FileRole(record.kind, record.name, record.role, domain=record.domain)


def new_record(entry: FileRole, *, is_withheld: bool = False) -> DirectRole:
    state: Final = "Withheld" if is_withheld else "Pending"
    return DirectRole(kind=entry.kind, name=entry.name, domain=entry.domain, role=entry.role, state=state)


def grant_of(record: DirectRole, project: str) -> Grant | None:
    if not (record.id and record.role_id):
        return None
    return Grant(record.id, record.role_id, Scope("project", project), record.kind)


@dataclass(frozen=True)
class DirectRoles:
    """The inputs of the comparison.

    Args:
        entries: the declared roles that have not expired.
        existing: all roles on the project.
        handed_over: the roles that a backend has recorded, or is about to, so that the project must not revoke them.
        confirmed: the withheld roles that a force has confirmed.
        expects_late_request: an unanswered request may still grant a role, so a revoked one stays recorded.
    """

    project: str
    entries: Sequence[FileRole]
    stored: Sequence[DirectRole]
    resolved: Mapping[str, Resolved]
    existing: frozenset[Grant]
    expiries: Expiries = field(default_factory=Expiries)
    handed_over: frozenset[Grant] = frozenset()
    confirmed: frozenset[Grant] = frozenset()
    expects_late_request: bool = False

    @cached_property
    def members(self) -> tuple[Member, ...]:
        by_key = {entry_of(record).key: record for record in reversed(self.stored)}  # the first is the latest
        by_grant = {grant: record for record in reversed(self.stored) if (grant := grant_of(record, self.project))}

        declared = []
        for entry in self.entries:
            resolved = self.resolved[entry.key]
            earlier = by_grant.get(resolved.grant) if resolved.grant else None  # its holder may have been renamed
            record = earlier or by_key.get(entry.key) or new_record(entry, is_withheld=_holder(entry) in self._leavers)
            declared.append(self._declared(entry, resolved, record))

        new = [item.role for item in declared if item.obstacle and item.role.key not in by_key]
        return (*declared, *self._undeclared(declared, new))

    @property
    def to_grant(self) -> list[Member]:
        return [item for item in self._unobstructed if item.record.state == "Pending"]

    @property
    def withheld(self) -> list[Member]:
        return [item for item in self._unobstructed if item.record.state == "Withheld"]

    @property
    def to_revoke(self) -> list[Member]:
        return [item for item in self.members if item.must_end and item.grant in self.existing]

    @property
    def _unobstructed(self) -> Iterator[Member]:
        return (item for item in self.members if item.entry and not item.obstacle)

    @cached_property
    def _leavers(self) -> set[str]:
        """The users who have lost a role and have none left, so that an edit of their roles lets them in no more."""
        settled = [record for record in self.stored if record.kind == "user" and record.state != "Pending"]
        present = (record for record in settled if grant_of(record, self.project) in self.existing)
        return set(map(_holder, settled)) - set(map(_holder, present))

    def _declared(self, entry: FileRole, resolved: Resolved, earlier: DirectRole) -> Member:
        names = {"name": entry.name, "domain": entry.domain, "role": entry.role, "kept_for": None}
        record = earlier.model_copy(update=names)
        grant = resolved.grant or grant_of(record, self.project)
        if resolved.grant:
            ids = {"id": resolved.grant.holder, "role_id": resolved.grant.role}
            record = record.model_copy(update=ids | {"consented": resolved.is_consented or None})

        exists = grant in self.existing
        obstacle = resolved.obstacle
        if exists and obstacle and obstacle.reason == REQUEST_FAILED:
            obstacle = None  # a failed lookup does not mean that anything was lost

        if exists and not resolved.must_end:
            update: dict[str, object] = {"state": "Granted"}
        elif entry.kind == "group" or record.state == "Pending":
            update = {"state": "Pending"}
        elif grant in self.confirmed:
            update = {"state": "Pending", "confirmations": (record.confirmations or 0) + 1}
        else:
            update = {"state": "Withheld"}
        return Member(record.model_copy(update=update), grant, entry, obstacle, resolved.must_end)

    def _undeclared(self, declared: Sequence[Member], new: Sequence[FileRole]) -> Iterator[Member]:
        """Yield the records that no entry leads to, for as long as they matter. `new` entries are unresolved."""
        seen = {item.grant for item in declared if item.grant} | self.handed_over
        unresolved = {item.role.key for item in declared if item.obstacle}
        expired = self.expiries.ended & {term.key for term in self.expiries.dated}

        for record in self.stored:
            grant = grant_of(record, self.project)
            role = entry_of(record)
            if grant in seen:
                continue
            if grant:
                seen.add(grant)

            if grant in self.existing:
                kept_for = record.kept_for if record.kept_for in unresolved else _replacement(role, new)
                kept_for = None if role.key in self.expiries.ended else kept_for
                yield Member(record.model_copy(update={"kept_for": kept_for}), grant, must_end=not kept_for)
            elif record.state == "Withheld" and role.key in expired:  # a later date must not confirm it
                yield Member(record, grant)
            elif grant and self.expects_late_request:
                yield Member(record.model_copy(update={"state": "Pending"}), grant, must_end=True)


def _holder(item: FileRole | DirectRole) -> str:
    return key_of_role(item.kind, item.domain, item.name)


def _replacement(role: FileRole, candidates: Iterable[FileRole]) -> str | None:
    """Return the key of an entry that looks like this one with a typo."""
    for other in candidates:
        changed = sum((other.name != role.name, other.domain != role.domain, other.role != role.role))
        if other.kind == role.kind and changed == 1 and get_close_matches(role.name, [other.name], 1, _TYPO_SIMILARITY):
            return other.key
    return None
