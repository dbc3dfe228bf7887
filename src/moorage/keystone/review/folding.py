"""Prepare rows for people, who count a person once, and a role without those that it implies."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence

from .model import Person, Row


def without_implied(rows: Sequence[Row]) -> list[Row]:
    """Leave out each role that another one of the same source implies, unless it is admin."""
    implying = defaultdict(set)
    roles = defaultdict(set)
    for row in rows:
        implying[row.role.name].add(row.implied_by)
        roles[_source_of(row)].add(row.role.name)

    return [row for row in rows if row.is_admin or implying[row.role.name].isdisjoint(roles[_source_of(row)])]


def _source_of(row: Row) -> tuple[str, ...]:
    return row.person.id, row.scope.id, row.source, row.via, row.credential, row.inherited_from


def labels_of(people: Iterable[Person]) -> dict[str, str]:
    """Name each person by their ID, so that no two have the same `label_key`."""
    names = {person.id: str(person) for person in people}
    counts = Counter(map(label_key, names.values()))
    return {id: name if counts[label_key(name)] == 1 else f"{name} ({id})" for id, name in names.items()}


def label_key(label: str) -> str:
    """An editor may change the case and the spaces, and a spreadsheet may drop the apostrophe before a formula."""
    return " ".join(label.split()).lstrip("' ").casefold()


def people_in(rows: Iterable[Row]) -> int:
    return len({row.person.id for row in rows})
