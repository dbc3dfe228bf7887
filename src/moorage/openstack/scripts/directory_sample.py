"""Sample the people who can log in with a directory's settings, in a bounded number of searches.

The operator and the Job in Keystone's image both run this module, so it uses only the standard library.
"""

from __future__ import annotations

import re
import time
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, islice
from typing import NamedTuple

from .access_loss import Access, Person

PEOPLE = 25
"""The size of a sample, to which each declared group adds one."""
SECONDS = 4
"""The time for each series of lookups. A slow directory gets a smaller sample."""
_NAMES_PER_PERSON = 4
"""Many names belong to former or excluded users."""
_NESTING_DEPTH = 3
_ANY = "(objectClass=*)"
_CONTAINERS = "(|(objectClass=organizationalUnit)(objectClass=container)(objectClass=nsContainer))"


class Found(NamedTuple):
    """An entry, with the values of the one attribute that was requested."""

    dn: str
    values: list[str]


class SampledDirectory(ABC):
    """A directory as one set of options shows it. `options` are Keystone's, with its defaults."""

    def __init__(self, options: Mapping[str, str]) -> None:
        self.options = options

    @abstractmethod
    def search(self, base: str, scope: str, query: str, attribute: str, limit: int) -> list[Found]:
        """`scope` is base, one or sub. A base that does not exist has no entries."""

    @abstractmethod
    def person(self, name: str) -> Person | None:
        """Return None unless somebody can log in with this name."""

    def sample(self, declared_groups: Sequence[str], likely_enabled: str) -> Access:
        """Take people from each declared group, and from the rest. `likely_enabled` is a filter."""
        groups = self.groups(for_a_while(declared_groups))
        size = PEOPLE + len(groups)

        members, *others = self.sources(groups.values(), likely_enabled, PEOPLE)
        one_of_each_group = islice(members, len(groups))
        names = islice(chain(one_of_each_group, _in_turn([members, *others])), size * _NAMES_PER_PERSON)
        return Access(list(groups), dict(islice(self._people(for_a_while(names)), size)))

    def look_up(self, today: Access) -> Access:
        """Find the sampled groups and people, by the names that they have today."""
        return Access(list(self.groups(today.groups)), dict(self._people(today.people)))

    def groups(self, names: Iterable[str]) -> dict[str, Found]:
        attribute = self.options["group_name_attribute"]
        return {name: group for name in names for group in self.named("group", equals(attribute, name), 1)}

    def named(self, kind: str, condition: str, limit: int, base: str = "") -> list[Found]:
        """Search as Keystone does for a `user` or a `group`, and return the entries with their names."""
        options = self.options
        entries = self.search(
            base or options[f"{kind}_tree_dn"],
            options["query_scope"],
            self.query(kind, condition),
            options[f"{kind}_name_attribute"],
            limit,
        )
        return [entry for entry in entries if entry.values]

    def query(self, kind: str, condition: str) -> str:
        declared = self.options.get(f"{kind}_filter", "")
        object_class = self.options[f"{kind}_objectclass"]
        id_attribute = self.options[f"{kind}_id_attribute"]
        return f"(&{condition}{declared}(objectClass={object_class})({id_attribute}=*))"

    def sources(self, groups: Iterable[Found], likely_enabled: str, limit: int) -> list[Iterator[str]]:
        """Return lazy lists of user names, starting with that of the groups' members."""
        members = []
        for dn, _ in groups:
            members.append(self._members(dn, self.options["group_member_attribute"], limit))
            if self.is_on("group_ad_nesting"):
                members.append(self._nested_members(dn, _NESTING_DEPTH))

        sources = [_in_turn(members)]
        if self.is_on("user_enabled_emulation"):
            sources.append(self._members(*self.enabled_group, limit))
        sources += (self._users(condition, limit) for condition in dict.fromkeys([likely_enabled, ""]))
        if self.options["query_scope"] == "sub":
            sources.append(self._users_of_containers())
        return sources

    @property
    def enabled_group(self) -> tuple[str, str]:
        """The DN and the member attribute of the group that `user_enabled_emulation` reads."""
        dn = self.options.get("user_enabled_emulation_dn") or f"cn=enabled_users,{self.options['user_tree_dn']}"
        is_like_other_groups = self.is_on("user_enabled_emulation_use_group_config")
        return dn, self.options["group_member_attribute"] if is_like_other_groups else "member"

    def is_on(self, option: str) -> bool:
        return self.options[option] == "true"

    def _people(self, names: Iterable[str]) -> Iterator[tuple[str, Person]]:
        tried = set()
        for name in names:
            if name not in tried and (person := self.person(name)):
                yield name, person
            tried.add(name)

    def _values(self, dn: str, attribute: str) -> list[str]:
        return [value for entry in self.search(dn, "base", _ANY, attribute, 1) for value in entry.values]

    def _users(self, condition: str, limit: int, base: str = "") -> Iterator[str]:
        for user in self.named("user", condition, limit, base):
            yield user.values[0]

    def _members(self, dn: str, attribute: str, limit: int) -> Iterator[str]:
        """Read from both ends of the list, because old and new members are often kept in different places."""
        members = self._values(dn, attribute)
        from_both_ends = _in_turn([reversed(members), iter(members)])

        for member in for_a_while(islice(from_both_ends, min(limit, len(members)))):
            if "=" in member:
                yield from self._values(member, self.options["user_name_attribute"])[:1]
            else:
                yield from self._users(equals(self.options["user_id_attribute"], member), 1)

    def _nested_members(self, dn: str, depth: int) -> Iterator[str]:
        query = f"(&(objectClass=group){equals('memberOf', dn)})"
        for inner in self.search(self.options["group_tree_dn"], "sub", query, "cn", limit=3):
            yield from self._members(inner.dn, "member", limit=3)
            if depth > 1:
                yield from self._nested_members(inner.dn, depth - 1)

    def _users_of_containers(self) -> Iterator[str]:
        """The first entries of a tree may all be in one of its branches."""
        containers = self.search(self.options["user_tree_dn"], "sub", _CONTAINERS, "objectClass", PEOPLE)
        yield from _in_turn([self._users("", limit=3, base=container.dn) for container in containers])


def equals(attribute: str, value: str) -> str:
    escaped = re.sub(r"[\\*()\0]", lambda special: f"\\{ord(special[0]):02x}", value)
    return f"({attribute}={escaped})"


def for_a_while(items: Iterable[str]) -> Iterator[str]:
    deadline = time.monotonic() + SECONDS
    for item in items:
        yield item
        if time.monotonic() > deadline:
            return


def _in_turn(sources: Iterable[Iterator[str]]) -> Iterator[str]:
    waiting = deque(sources)
    while waiting:
        source = waiting.popleft()
        for item in islice(source, 1):
            yield item
            waiting.append(source)
