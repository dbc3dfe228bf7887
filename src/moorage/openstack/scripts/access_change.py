"""Judge an edit of a directory's settings by what a sample of people would lose and gain.

The operator and the Job in Keystone's image both run this module, so it uses only the standard library.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

_EXAMPLES = 3
_LOGIN = ""
"""Stands for the login itself, among the groups that a person has."""


class Person(NamedTuple):
    """Somebody who can log in. `id` is empty if it is unknown, and the names in `groups` are in lower case."""

    id: str
    groups: frozenset[str]


class Access(NamedTuple):
    """The declared groups that one set of options finds, and the sampled people who can log in, by name."""

    groups: Sequence[str]
    people: Mapping[str, Person]

    @property
    def members(self) -> list[str]:
        """The names of the people who are in one of the groups."""
        groups = {name.lower() for name in self.groups}
        return [name for name, person in self.people.items() if person.groups & groups]

    def joined(self, other: Access) -> Access:
        return Access([*dict.fromkeys([*self.groups, *other.groups])], {**self.people, **other.people})


class Samples(NamedTuple):
    """The access of the same people with three sets of options.

    `restored` is for the declared options, if the omitted ones kept their present values. It need only have the people
    whose access the edit changes.
    """

    today: Access
    declared: Access
    restored: Access

    @property
    def affected(self) -> list[str]:
        """The names whose access the edit changes."""
        before, after = self.today.people, self.declared.people
        return [name for name in {**before, **after} if before.get(name) != after.get(name)]


class AccessChange(NamedTuple):
    """The effect of an edit.

    Args:
        losses, gains: describe it to the user. Each is empty if it concerns nobody.
        hides_group: a group that is still declared would no longer be found.
        omission_cuts: somebody would have kept their access if the edit had not omitted a setting.
        omission_widens: somebody gains access only because the edit omits a setting.
    """

    losses: str = ""
    gains: str = ""
    hides_group: bool = False
    omission_cuts: bool = False
    omission_widens: bool = False

    @property
    def summary(self) -> str:
        return "; ".join(filter(None, (self.losses, self.gains)))

    @property
    def is_mistake(self) -> bool:
        """Whether to hold the edit. Any other change follows from a stated value, so it is deliberate."""
        return self.hides_group or self.omission_cuts or self.omission_widens


def change_of(samples: Samples, *, is_revert: bool) -> AccessChange:
    """Judge an edit. A revert may omit the lines that the last edit added, as long as it only removes access."""
    today, declared, restored = samples
    hidden = [group for group in today.groups if group not in declared.groups]
    lost = _lost(today, declared)
    gained = _gained(today, declared)
    is_removal_by_revert = is_revert and not gained

    return AccessChange(
        losses="; ".join(_describe_losses(today, declared, hidden)),
        gains="; ".join(_describe(gained, declared, "gain", "a")),
        hides_group=bool(hidden),
        omission_cuts=not is_removal_by_revert and not lost <= _lost(today, restored),
        omission_widens=not gained.isdisjoint(_gained(restored, declared)),
    )


def losses_of(samples: Samples) -> list[tuple[str, str]]:
    """Return pairs of a name and a declared group that it loses. The group is empty for the login itself."""
    return sorted(_lost(samples.today, samples.declared))


def _lost(before: Access, after: Access) -> set[tuple[str, str]]:
    """Return pairs of a name and a declared group that it loses."""
    lost = set()
    for name, person in before.people.items():
        held = {_LOGIN, *(group for group in before.groups if group.lower() in person.groups)}

        successor = after.people.get(name)
        kept = {_LOGIN, *successor.groups} if successor else set()
        lost |= {(name, group) for group in held if group.lower() not in kept}

    return lost


def _gained(before: Access, after: Access) -> set[tuple[str, str]]:
    """Return pairs of a name and a declared group that it gains. A new name for the same person is no gain."""
    return _lost(after, _by_names_of(after, before))


def _by_names_of(named: Access, other: Access) -> Access:
    """Return `other`, in which people can also be found by the names that their IDs have in `named`."""
    by_id = {person.id: person for person in other.people.values() if person.id}
    aliases = {name: by_id[person.id] for name, person in named.people.items() if person.id in by_id}
    return other._replace(people={**aliases, **other.people})


def _describe_losses(today: Access, declared: Access, hidden: Sequence[str]) -> Iterator[str]:
    if hidden:
        yield f"Keystone no longer finds these groups of spec.groups: {_examples(hidden)}"

    after = _by_names_of(today, declared)
    yield from _describe(_lost(today, after), today, "lose", "their")

    remaining = [name for name in today.people if name in after.people]
    if renamed := [name for name in remaining if name not in declared.people]:
        yield _share(renamed, today, "must log in with another name")
    if replaced := [name for name in remaining if after.people[name].id not in ("", today.people[name].id)]:
        yield _share(replaced, today, "get another ID")


def _describe(pairs: set[tuple[str, str]], sample: Access, verb: str, article: str) -> Iterator[str]:
    """Count the logins, and then the memberships of the other people."""
    if logins := {name for name, group in pairs if group == _LOGIN}:
        may_be_renamed = any(not sample.people[name].id for name in logins)
        yield _share(logins, sample, f"{verb} {article} login" + (f" or {article} name" if may_be_renamed else ""))

    if memberships := [(name, group) for name, group in pairs if name not in logins]:
        groups = _examples({group for _, group in memberships})
        yield _share({name for name, _ in memberships}, sample, f"{verb} {article} membership of {groups}")


def _share(names: Collection[str], sample: Access, effect: str) -> str:
    return f"{len(names)} of {len(sample.people)} sampled users {effect} ({_examples(names)})"


def _examples(names: Collection[str]) -> str:
    """Quote a few names. They come from the directory, so control characters are escaped."""
    shown = ", ".join(repr(name[:64]) for name in sorted(names)[:_EXAMPLES])
    return f"{shown} and {len(names) - _EXAMPLES} more" if len(names) > _EXAMPLES else shown
