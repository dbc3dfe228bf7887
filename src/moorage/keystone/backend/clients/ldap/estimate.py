"""Estimate who keeps access after an edit, by sending the searches that Keystone's driver would send.

Keystone's API has no bounded list of users or members, and a plan must not create a temporary domain.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any, Final

from ldap3 import BASE, DEREF_NEVER, LEVEL, SUBTREE, Connection
from ldap3.core import results
from ldap3.core.exceptions import LDAPException

from moorage.keystone.backend_settings.compare.effects import Effect
from moorage.keystone.backend_settings.compare.ldap_lost_lines import OptionsEdit
from moorage.keystone.backend_settings.ldap.stored import effective_options
from moorage.keystone.types.federation import MAX_GROUPS
from moorage.openstack.scripts.access_change import Person, Samples
from moorage.openstack.scripts.directory_sample import Found, SampledDirectory, Sought, compare, equals

from .connection import ConnectionFailed, bound
from .products import Product, read_root_entry
from .search import DEREFERENCE, ids_of
from .target import Target, enabled_filter

_SCOPES: Final = {"base": BASE, "one": LEVEL, "sub": SUBTREE}
_ANSWERED: Final = (
    results.RESULT_SUCCESS,
    results.RESULT_SIZE_LIMIT_EXCEEDED,
    results.RESULT_TIME_LIMIT_EXCEEDED,
    results.RESULT_ADMIN_LIMIT_EXCEEDED,
    results.RESULT_NO_SUCH_OBJECT,
    results.RESULT_INVALID_DN_SYNTAX,
    results.RESULT_REFERRAL,
)


def estimate(server: Target, edit: OptionsEdit) -> Samples | None:
    """Return None if the directory fails a search. This blocks, and binds once."""
    sought = sought_in(edit)
    try:
        with _opened(server, sought) as directory:
            return compare(sought, directory)
    except ConnectionFailed:
        return None


def excluded_users(server: Target, edit: OptionsEdit, names: Iterable[str]) -> set[str]:
    """Return the names that cannot log in after the edit. This blocks, binds once, and raises ConnectionFailed."""
    with _opened(server, sought_in(edit)) as directory:
        declared = directory("domain")
        return {name for name in names if declared.person(name) is None}


@contextmanager
def _opened(server: Target, sought: Sought) -> Iterator[Callable[[str], SampledDirectory]]:
    with bound(server, server.urls[0]) as connection:
        product = read_root_entry(connection).product
        connection.raise_exceptions = False
        connection.auto_range = False  # Active Directory would get one request for every 1,500 members
        yield partial(_Directory, connection, product, sought)


def sought_in(edit: OptionsEdit) -> Sought:
    """Describe an edit to the code that samples a directory."""
    effects = {effect for name in edit.changed for effect in edit.effects(name)}
    return Sought(
        groups=edit.groups,
        options={name: effective_options({"ldap": section}) for name, section in edit.sections.items()},
        likely_enabled={name: enabled_filter(section) for name, section in edit.sections.items()},
        has_other_source=edit.has_other_source,
        may_cut=Effect.CUTS_ACCESS in effects,
        may_widen=Effect.WIDENS_ACCESS in effects,
        is_revert=edit.is_revert,
    )


class _Directory(SampledDirectory):
    def __init__(self, connection: Connection, product: Product, sought: Sought, name: str) -> None:
        super().__init__(sought, name)
        self._connection = connection
        self._product = product

    def search(self, base: str, scope: str, query: str, attribute: str, limit: int, seconds: int = 0) -> list[Found]:
        return [
            Found(entry["dn"], [value for values in entry["raw_attributes"].values() for value in _texts(values)])
            for entry in self._entries(base, scope, query, [attribute], limit, seconds)
        ]

    def person(self, name: str) -> Person | None:
        options = self.options
        query = self.query("user", equals(options["user_name_attribute"], name))
        attributes = [options["user_id_attribute"], options["user_enabled_attribute"]]

        for entry in self._entries(options["user_tree_dn"], options["query_scope"], query, attributes, limit=1):
            for id in ids_of(entry, options["user_id_attribute"]):
                member = id if self.is_on("group_members_are_ids") else entry["dn"]
                if self._is_enabled(entry, member):
                    groups = self.named("group", equals(options["group_member_attribute"], member), MAX_GROUPS)
                    return Person(id, frozenset(group.values[0].lower() for group in groups))

        return None

    def _is_enabled(self, entry: dict[str, Any], member: str) -> bool:
        options = self.options
        if "enabled" in options["user_attribute_ignore"].split(","):
            return True

        if self.is_on("user_enabled_emulation"):
            dn, attribute = self.enabled_group
            listed = member if self.is_on("user_enabled_emulation_use_group_config") else entry["dn"]
            return bool(self.search(dn, "base", equals(attribute, listed), "objectClass", limit=1))

        flags = _texts(entry["raw_attributes"].get(options["user_enabled_attribute"]))
        flag = flags[0] if flags else options["user_enabled_default"]
        if mask := int(options["user_enabled_mask"] or 0):
            return flag.isdecimal() and int(flag) & mask != mask
        return (flag.lower() == "true") != self.is_on("user_enabled_invert")

    def _entries(
        self, base: str, scope: str, query: str, attributes: list[str], limit: int, seconds: int = 0
    ) -> list[dict[str, Any]]:
        """Search the directory and return at most `limit` entries.

        For Active Directory the limit is sent as a page size, because Samba ignores a search's size limit.
        """
        connection = self._connection
        size = {"paged_size" if self._product is Product.ACTIVE_DIRECTORY else "size_limit": limit}
        aliases = DEREFERENCE.get(self.options["alias_dereferencing"], DEREF_NEVER)

        connection.search(base, query, _SCOPES[scope], aliases, attributes=attributes, time_limit=seconds, **size)
        if connection.result["result"] not in _ANSWERED:
            raise LDAPException(connection.result["description"])
        return [item for item in connection.response or () if item["type"] == "searchResEntry"]


def _texts(values: Sequence[bytes] | None) -> list[str]:
    return [value.decode(errors="replace") for value in values or ()]
