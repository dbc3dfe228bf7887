"""Sample the people who can log in before and after an edit of a directory's settings, in a bounded number of searches.

The operator and the Job in Keystone's image both run this module, so it uses only the standard library.
"""

from __future__ import annotations

import re
import time
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, islice
from typing import NamedTuple, TypedDict

from .access_change import Access, Person, Samples

PEOPLE = 25
"""The size of a sample, to which each declared group adds one."""
SECONDS = 4
"""The time for each series of lookups. A slow directory gets a smaller sample."""
_NAMES_PER_PERSON = 4
"""Many names belong to former or excluded users."""
_SUSPECTS = 3
"""The places in a sample for people whom the other options' filters exclude."""
_SCAN_SECONDS = 2
"""No index helps the server to find those people."""
_NESTING_DEPTH = 3
_ANY = "(objectClass=*)"
_CONTAINERS = "(|(objectClass=organizationalUnit)(objectClass=container)(objectClass=nsContainer))"


class Found(NamedTuple):
    """An entry, with the values of the one attribute that was requested."""

    dn: str
    values: list[str]


class Sought(TypedDict):
    """The description of an edit.

    `options` has Keystone's options with its defaults. `domain` are the declared ones, and `today` and `restored` are
    present if they are to be compared. `likely_enabled` has a filter for each.
    """

    groups: list[str]
    options: dict[str, dict[str, str]]
    likely_enabled: dict[str, str]
    has_other_source: bool
    may_cut: bool
    may_widen: bool
    is_revert: bool


class SampledDirectory(ABC):
    """A directory as one set of options shows it."""

    def __init__(self, sought: Sought, name: str) -> None:
        self.options = sought["options"][name]
        self.likely_enabled = sought["likely_enabled"][name]
        self._known: dict[str, Person | None] = {}
        self._supported = {"": True}

    @abstractmethod
    def search(self, base: str, scope: str, query: str, attribute: str, limit: int, seconds: int = 0) -> list[Found]:
        """`scope` is base, one or sub. A base that does not exist has no entries. `seconds` limits the server's time."""

    @abstractmethod
    def person(self, name: str) -> Person | None:
        """Return None unless somebody can log in with this name."""

    def sample(self, declared_groups: Sequence[str], other: SampledDirectory) -> Access:
        """Take people whom the `other` options may exclude, people from each declared group, and some of the rest."""
        groups = self.groups(for_a_while(declared_groups))
        size = PEOPLE + len(groups)

        members, *others = self.sources(groups.values(), PEOPLE)
        one_of_each_group = islice(members, len(groups))
        candidates = chain(self._suspects(other), one_of_each_group, _in_turn([members, *others]))
        names = islice(candidates, size * _NAMES_PER_PERSON)
        return Access(list(groups), dict(islice(self._people(for_a_while(names)), size)))

    def look_up(self, groups: Iterable[str], names: Iterable[str]) -> Access:
        return Access(list(self.groups(groups)), dict(self._people(names)))

    def other_names(self, names: Iterable[str], other: SampledDirectory) -> Iterator[str]:
        """Yield the login names that these users have with the other options, if those read another attribute."""
        ours, theirs = self.options["user_name_attribute"], other.options["user_name_attribute"]
        if ours != theirs:
            for name in names:
                yield from self._user_values(equals(ours, name), theirs, limit=1)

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

    def sources(self, groups: Iterable[Found], limit: int) -> list[Iterator[str]]:
        """Return lazy lists of user names, starting with that of the groups' members."""
        members = []
        for dn, _ in groups:
            members.append(self._members(dn, self.options["group_member_attribute"], limit))
            if self.is_on("group_ad_nesting"):
                members.append(self._nested_members(dn, _NESTING_DEPTH))

        sources = [_in_turn(members)]
        if self.is_on("user_enabled_emulation"):
            sources.append(self._members(*self.enabled_group, limit))
        sources += (self._users(condition, limit) for condition in dict.fromkeys([self.likely_enabled, ""]))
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
            if name not in self._known:
                self._known[name] = self.person(name)
            if name not in tried and (person := self._known[name]):
                yield name, person
            tried.add(name)

    def _suspects(self, other: SampledDirectory) -> list[str]:
        """Search for users whom the other options exclude. A sample of a large directory would rarely have one."""
        if self.query("user", self.likely_enabled) == other.query("user", other.likely_enabled):
            return []

        admitted_by_other = other.query("user", self._if_supported(other.likely_enabled))
        condition = f"{self._if_supported(self.likely_enabled)}(!{admitted_by_other})"
        return self._user_values(condition, self.options["user_name_attribute"], _SUSPECTS, _SCAN_SECONDS)

    def _if_supported(self, condition: str) -> str:
        """Drop a condition on an attribute that the server lacks. Neither it nor its negation would match anybody."""
        if condition not in self._supported:
            either = f"(|{condition}(!{condition}))"
            self._supported[condition] = bool(self._user_values(either, self.options["user_name_attribute"], 1))
        return condition if self._supported[condition] else ""

    def _user_values(self, condition: str, attribute: str, limit: int, seconds: int = 0) -> list[str]:
        base, scope = self.options["user_tree_dn"], self.options["query_scope"]
        users = self.search(base, scope, self.query("user", condition), attribute, limit, seconds)
        return [user.values[0] for user in users if user.values]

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


def compare(sought: Sought, directory: Callable[[str], SampledDirectory], sample: Access | None = None) -> Samples:
    """Sample the people who can log in today and those who could afterwards, and look each up with both options.

    `directory` opens the named options on the declared connection. Pass today's `sample` if it has another source.
    """
    today = directory("today")
    declared = directory("domain")

    before = sample or today.sample(sought["groups"], declared if sought["may_cut"] else today)
    after = declared.look_up(before.groups, [*before.people, *today.other_names(before.people, declared)])

    may_leave_nobody = not after.members if before.members else not after.people
    if sought["may_widen"] or may_leave_nobody:
        others = declared.sample(sought["groups"], today)
        unseen = [name for name in others.people if name not in after.people]
        names = [*unseen, *declared.other_names(unseen, today)]

        before = before.joined(today.look_up([], names))
        after = after.joined(others).joined(declared.look_up([], names))

    samples = Samples(before, after, after)
    if "restored" in sought["options"] and samples.affected:
        return samples._replace(restored=directory("restored").look_up([], samples.affected))
    return samples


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
