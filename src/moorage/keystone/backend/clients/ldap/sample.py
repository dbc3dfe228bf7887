"""Suggest users whom Keystone may find enabled, or in a group.

Keystone's API has no bounded search for one, and a directory's first entries may all be those of former users.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final

from ldap3 import BASE, LEVEL, SUBTREE, Connection
from ldap3.core.exceptions import LDAPException
from ldap3.utils.conv import escape_filter_chars

from .connection import bound
from .target import Target

SAMPLE: Final = 10
_MEMBERS: Final = 25


def likely_enabled(connection: Connection, target: Target) -> Iterator[str]:
    """Yield names. A search that fails suggests nobody."""
    if target.enabled_filter:
        yield from _user_names(connection, target, target.enabled_filter)
    if target.enabled_group:
        members = _values(connection, target.enabled_group, BASE, "(objectClass=*)", "member", target.member_attribute)
        yield from _member_names(connection, target, members)


def listed_members(target: Target, groups: Sequence[str]) -> list[str]:
    """Return the names of some users whom these groups list. This blocks, binds once, and raises ConnectionFailed."""
    tree = target.groups
    assert tree is not None

    with bound(target, target.urls[0]) as connection:
        connection.raise_exceptions = False
        connection.auto_range = False  # Active Directory would get one request for every 1,500 members

        names: list[str] = []
        for group in groups[:_MEMBERS]:
            query = f"(&{tree.query}({tree.name_attribute}={escape_filter_chars(group)}))"
            members = _values(connection, tree.base, _scope(target), query, target.member_attribute)
            names += _member_names(connection, target, members)
            if len(names) >= _MEMBERS:
                break

        return names


def _member_names(connection: Connection, target: Target, members: list[str]) -> Iterator[str]:
    for member in members:
        if "=" in member:
            yield from _values(connection, member, BASE, target.query, target.name_attribute)
        else:
            yield from _user_names(connection, target, f"({target.id_attribute}={escape_filter_chars(member)})")


def _user_names(connection: Connection, target: Target, condition: str) -> list[str]:
    return _values(connection, target.base, _scope(target), f"(&{target.query}{condition})", target.name_attribute)


def _scope(target: Target) -> str:
    return str(SUBTREE if target.subtree else LEVEL)


def _values(connection: Connection, base: str, scope: str, query: str, *attributes: str) -> list[str]:
    """Return the last values, because a group's newest members are the least likely to have left."""
    found: list[bytes] = []
    with suppress(LDAPException):
        connection.search(base, query, scope, attributes=attributes, size_limit=SAMPLE)
        for entry in connection.response or ():
            found += (value for values in entry.get("raw_attributes", {}).values() for value in values or ())

    return [value.decode(errors="replace") for value in found[-SAMPLE:]]
