"""Ask the directory whether group names still lead to the IDs that Keystone gave for them.

One search covers many names. Keystone needs a request for each, and reads all of the domain's ID mappings every time.
"""

from collections.abc import Mapping, Sequence
from itertools import batched
from typing import Final

from ldap3 import DEREF_NEVER, LEVEL, SUBTREE, Connection
from ldap3.core.results import RESULT_SUCCESS
from ldap3.utils.conv import escape_filter_chars

from moorage.openstack.identity.directory import public_group_id

from .connection import bound
from .search import DEREFERENCE, ids_of
from .target import Target

NAMES_PER_SEARCH: Final = 100
"""Well below the 500 entries that OpenLDAP returns by default."""


def unchanged_groups(target: Target, domain_id: str, known: Mapping[str, str]) -> list[str]:
    """Return names that lead to exactly one group, which has the `known` ID. This blocks, and binds once.

    If a search shows any difference, none of its names is returned, and Keystone's own lookups must tell which it is.

    Raises:
        ConnectionFailed: the directory could not be used.
    """
    unchanged: list[str] = []
    with bound(target, target.urls[0]) as connection:
        connection.raise_exceptions = False

        for names in batched(known, NAMES_PER_SEARCH, strict=False):
            expected = sorted((name.lower(), known[name]) for name in names)
            if _search(connection, target, domain_id, names) == expected:
                unchanged += names

    return unchanged


def _search(
    connection: Connection, target: Target, domain_id: str, names: Sequence[str]
) -> list[tuple[str, str]] | None:
    """Return the sorted names and Keystone IDs of the matching groups, or None if Keystone may find others."""
    tree = target.groups
    assert tree is not None

    any_name = "".join(f"({tree.name_attribute}={escape_filter_chars(name)})" for name in names)
    connection.search(
        tree.base,
        f"(&{tree.query}(|{any_name}))",
        SUBTREE if target.subtree else LEVEL,
        DEREFERENCE.get(target.aliases, DEREF_NEVER),
        attributes=sorted({tree.name_attribute, target.group_id_attribute}),
    )
    if connection.result["result"] != RESULT_SUCCESS:
        return None

    response = connection.response or ()
    entries = [item for item in response if item["type"] == "searchResEntry"]
    has_referrals = len(entries) < len(response)
    if has_referrals and target.chase_referrals is not False:
        return None

    return sorted(
        (name.decode(errors="replace").lower(), public_group_id(domain_id, id))
        for entry in entries
        for name in entry["raw_attributes"].get(tree.name_attribute) or [b""]
        for id in ids_of(entry, target.group_id_attribute) or [""]
    )
