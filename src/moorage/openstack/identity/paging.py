"""Decide which requests read a whole list from Keystone.

Keystone has two kinds of list:

- Since 2025.1, its database pages domains, projects, groups and local users. Without a `limit`, it cuts these lists at
  `max_db_limit` and does not say so.
- Every other list ignores `marker`, including a directory's users and groups, and the users of an identity provider.
  It is complete unless it has a `limit` or the cloud sets `list_limit`, and Keystone then marks it as truncated.
"""

from collections.abc import Callable, Generator, Mapping
from dataclasses import dataclass
from typing import Final
from urllib.parse import parse_qsl, urlsplit

from moorage.core.meta import JsonObject

from .errors import InvalidResponse

PAGE_LIMIT: Final = 1000
_PAGE_SIZE: Final = "5000"
"""Keystone lowers this to its `max_db_limit`."""
_PAGED_PATHS: Final = frozenset({"/domains", "/groups", "/projects", "/users"})
_FEDERATED_FILTERS: Final = frozenset({"idp_id", "protocol_id", "unique_id"})


@dataclass(frozen=True, slots=True)
class Listing:
    items: list[JsonObject]
    is_complete: bool

    @property
    def truncation(self) -> str:
        return f"Keystone returned only {len(self.items)}; raise list_limit or max_db_limit in keystone.conf"


type Get = Callable[[str, Mapping[str, str]], JsonObject]
type ItemsOf = Callable[[JsonObject], list[JsonObject]]
type ListQueries = Generator[Mapping[str, str], JsonObject, Listing]


def read_list(get: Get, path: str, collection: str, query: Mapping[str, str]) -> Listing:
    """Read as much of a list as Keystone returns, with a blocking `get`."""
    queries = list_queries(path, query, lambda page: items_in(page, path, collection))
    try:
        query = next(queries)
        while True:
            query = queries.send(get(path, query))
    except StopIteration as end:
        listing: Listing = end.value
        return listing


def list_queries(path: str, query: Mapping[str, str], items_of: ItemsOf) -> ListQueries:
    """Yield each query to send, receive its response, and return as much of the list as Keystone has given."""
    may_be_paged = path in _PAGED_PATHS and _FEDERATED_FILTERS.isdisjoint(query)
    if not may_be_paged:
        page = yield query
        if _is_last(page):
            return Listing(items_of(page), is_complete=True)

    found: dict[object, JsonObject] = {}
    following: Mapping[str, str] | None = {**query, "limit": _PAGE_SIZE}  # this overrides list_limit since 2025.1
    for _ in range(PAGE_LIMIT):
        assert following is not None
        page = yield following
        known = len(found)
        found |= {item.get("id") or repr(item): item for item in items_of(page)}

        following = _next_query(page)
        if following is None:
            return Listing([*found.values()], is_complete=_is_last(page))
        if len(found) == known:
            break
    else:
        return Listing([*found.values()], is_complete=False)

    # The list ignores `marker`, so it is from a directory. A response longer than a page shows that no limit applies.
    if may_be_paged:
        page = yield query
        if _is_last(page) and len(items_of(page)) > len(found):
            return Listing(items_of(page), is_complete=True)
    return Listing([*found.values()], is_complete=False)


def items_in(page: JsonObject, path: str, collection: str) -> list[JsonObject]:
    """Return a response's list. Raises InvalidResponse if it has none, because a proxy's JSON is no empty list."""
    items = page.get(collection)
    if not isinstance(items, list) or not all(isinstance(item, dict) for item in items):
        raise InvalidResponse(f"GET {path}", f"the response contains no {collection}")
    return items


def _is_last(page: JsonObject) -> bool:
    return not page.get("truncated") and _next_query(page) is None


def _next_query(page: JsonObject) -> dict[str, str] | None:
    """Return the query of a list's next page, or None on the last one.

    The rest of the link is dropped: it names Keystone's public host, which must not receive the token.
    """
    link = (page.get("links") or {}).get("next")
    return dict(parse_qsl(urlsplit(str(link)).query, keep_blank_values=True)) if link else None
