"""Judge an edit of a directory's settings by what a sample of people would lose.

The operator and the Job in Keystone's image both run this module, so it uses only the standard library.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

_EXAMPLES = 3


class Person(NamedTuple):
    """Somebody who can log in. `id` is empty if it is unknown, and the names in `groups` are in lower case."""

    id: str
    groups: frozenset[str]


class Access(NamedTuple):
    """The declared groups that one set of options finds, and the sampled people who can log in, by name."""

    groups: Sequence[str]
    people: Mapping[str, Person]


class Loss(NamedTuple):
    """The effect of an edit.

    Args:
        summary: describes it to the user. It is empty if everyone keeps their access.
        hides_group: a group that is still declared would no longer be found.
        is_by_omission: somebody would have kept their access if the edit had not omitted a setting.
    """

    summary: str = ""
    hides_group: bool = False
    is_by_omission: bool = False

    @property
    def is_mistake(self) -> bool:
        """Any other loss follows from a stated value, so it is a deliberate removal of access."""
        return self.hides_group or self.is_by_omission


def loss_of(today: Access, declared: Access, restored: Access) -> Loss:
    """`restored` is the access with the declared options, if the omitted ones kept their present values."""
    hidden = [group for group in today.groups if group not in declared.groups]
    lost = _lost(today, declared)

    return Loss(
        summary="; ".join(_describe(today, declared, hidden, lost)),
        hides_group=bool(hidden),
        is_by_omission=not lost <= _lost(today, restored),
    )


def _lost(today: Access, after: Access) -> set[tuple[str, str]]:
    """Return pairs of a person and a declared group that they lose. The group is empty for the login itself."""
    lost = set()
    for name, person in today.people.items():
        held = {"", *(group for group in today.groups if group.lower() in person.groups)}

        successor = after.people.get(name)
        kept = {"", *successor.groups} if successor else set()
        lost |= {(name, group) for group in held if group.lower() not in kept}

    return lost


def _describe(today: Access, declared: Access, hidden: Sequence[str], lost: set[tuple[str, str]]) -> Iterator[str]:
    def share(names: Sequence[str], effect: str) -> str:
        return f"{len(names)} of {len(today.people)} sampled users {effect} ({_examples(names)})"

    if hidden:
        yield f"Keystone no longer finds these groups of spec.groups: {_examples(hidden)}"

    if locked_out := [name for name in today.people if name not in declared.people]:
        yield share(locked_out, "lose their login or their name")

    remaining = [name for name in today.people if name in declared.people]
    if replaced := [name for name in remaining if declared.people[name].id not in ("", today.people[name].id)]:
        yield share(replaced, "get another ID")

    if memberships := [(name, group) for name, group in lost if name in remaining]:
        names = list({name for name, _ in memberships})
        groups = list({group for _, group in memberships})
        yield share(names, f"lose their membership of {_examples(groups)}")


def _examples(names: Sequence[str]) -> str:
    """The names come from the directory, so control characters are escaped."""
    shown = ", ".join(repr(name[:64]) for name in sorted(names)[:_EXAMPLES])
    return f"{shown} and {len(names) - _EXAMPLES} more" if len(names) > _EXAMPLES else shown
