"""Try a directory's limits with the searches that Keystone sends."""

from typing import Final

from ldap3 import NO_ATTRIBUTES, SUBTREE, Connection
from ldap3.core import results

from .products import PAGED_RESULTS_CONTROL

PAGE_REFUSALS: Final = (results.RESULT_ADMIN_LIMIT_EXCEEDED, results.RESULT_UNAVAILABLE_CRITICAL_EXTENSION)
"""The result codes for a page that is too large, and for a server that does not page."""
_MAX_LISTED: Final = 2500
"""Above the default limits of OpenLDAP (500) and 389 Directory Server (2,000)."""


def search_page(connection: Connection, base: str, query: str, page_size: int, scope: str = SUBTREE) -> int:
    """Request the first page as Keystone does, and return the result code. A `page_size` of 0 means no paging."""
    connection.search(
        base, query, scope, attributes=[NO_ATTRIBUTES], paged_size=page_size or None, paged_criticality=True
    )
    return int(connection.result["result"])


def list_limit(connection: Connection, base: str, query: str, page_size: int, scope: str = SUBTREE) -> int:
    """Return the number of entries after which the server cuts the list off, or 0 if it was not seen to.

    Do not use this on Active Directory: Samba would ignore the bound, and return every entry.
    """
    limit = _cut_off(connection, base, query, 0, scope)
    return _cut_off(connection, base, query, page_size, scope) if limit and page_size else limit


def _cut_off(connection: Connection, base: str, query: str, page_size: int, scope: str) -> int:
    count = 0
    cookie = None
    while count < _MAX_LISTED:
        connection.search(
            base,
            query,
            scope,
            attributes=[NO_ATTRIBUTES],
            size_limit=0 if page_size else _MAX_LISTED,
            paged_size=page_size or None,
            paged_cookie=cookie,
        )
        entries = sum(item["type"] == "searchResEntry" for item in connection.response or ())
        count += entries

        if connection.result["result"] in (results.RESULT_SIZE_LIMIT_EXCEEDED, results.RESULT_ADMIN_LIMIT_EXCEEDED):
            return count if count < _MAX_LISTED else 0

        paging = (connection.result.get("controls") or {}).get(PAGED_RESULTS_CONTROL)
        cookie = paging["value"]["cookie"] if paging else None
        if not cookie or not entries:
            break

    return 0


def limit_advice(kind: str, limit: int) -> str:
    """Explain that the server's size limit cuts a list short, and how to fix that. `kind` is "users" or "groups"."""
    return (
        f"the server's size limit ends a list after {limit} {kind}, so `openstack {kind.removesuffix('s')} list` fails,"
        " although logins work. Raise the bind account's size limit (in OpenLDAP: olcLimits with size=unlimited),"
        f" or narrow spec.ldap.{kind}.filter"
    )
