"""Suggest users whom Keystone may find enabled.

Keystone's API has no bounded search for one, and a directory's first entries may all be those of former users.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from ldap3 import BASE, LEVEL, SUBTREE, Connection
from ldap3.core.exceptions import LDAPException
from ldap3.utils.conv import escape_filter_chars

from .target import Target

SAMPLE: Final = 10


def likely_enabled(connection: Connection, target: Target) -> Iterator[str]:
    """Yield names. A search that fails suggests nobody."""
    scope = SUBTREE if target.subtree else LEVEL

    def names(base: str, scope: str, condition: str = "") -> list[str]:
        return _values(connection, base, scope, f"(&{target.query}{condition})", target.name_attribute)

    if target.enabled_filter:
        yield from names(target.base, scope, target.enabled_filter)
    if not target.enabled_group:
        return

    for member in _values(connection, target.enabled_group, BASE, "(objectClass=*)", "member", target.member_attribute):
        if "=" in member:
            yield from names(member, BASE)
        else:
            yield from names(target.base, scope, f"({target.id_attribute}={escape_filter_chars(member)})")


def _values(connection: Connection, base: str, scope: str, query: str, *attributes: str) -> list[str]:
    """Return the last values, because a group's newest members are the least likely to have left."""
    found: list[bytes] = []
    with suppress(LDAPException):
        connection.search(base, query, scope, attributes=attributes, size_limit=SAMPLE)
        for entry in connection.response or ():
            found += (value for values in entry.get("raw_attributes", {}).values() for value in values or ())

    return [value.decode(errors="replace") for value in found[-SAMPLE:]]
