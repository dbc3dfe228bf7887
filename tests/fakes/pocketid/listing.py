"""Pagination, sorting and search. `search` behaves like SQL LIKE, with wildcards and ignoring ASCII case.

The server sorts by one column, and PostgreSQL orders equal values differently for each page. So does `sorted_page`.
"""

from __future__ import annotations

import math
import random
import re
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from .exchange import Call

T = TypeVar("T")
DEFAULT, MAX_LIMIT = 20, 100


def page(
    call: Call,
    rows: Sequence[T],
    searched: Callable[[T], Sequence[str]],
    columns: Mapping[str, Callable[[T], Any]],
    serialize: Callable[[T], Any],
) -> dict[str, Any]:
    """Return one page, or the last page if the number is too high."""
    number, limit, column, down = _parse_request(call.query)
    text = call.query.get("search", "")
    found = [row for row in rows if not text or any(like(text, item) for item in searched(row))]
    pages = max(1, math.ceil(len(found) / limit))
    number = min(number, pages)
    part = call.fake.select_page(found, columns.get(column), down, (number - 1) * limit, limit)
    counts = {"totalPages": pages, "totalItems": len(found), "currentPage": number, "itemsPerPage": limit}
    return {"data": [serialize(row) for row in part], "pagination": counts}


def sorted_page(rows: list[T], key: Callable[[T], Any] | None, down: bool, offset: int, limit: int) -> list[T]:
    """Select one page. Without a sortable column, the rows stay in the order in which they are stored."""
    if key is not None:
        if len(rows) > limit:
            rows = random.Random(offset).sample(rows, len(rows))
        rows = sorted(rows, key=key, reverse=down)
    return rows[offset : offset + limit]


def _parse_request(query: Mapping[str, str]) -> tuple[int, int, str, bool]:
    """Return page, limit, column and descending. An invalid number resets all of them to their defaults."""
    try:
        number, limit = int(query.get("pagination[page]") or 1), int(query.get("pagination[limit]") or DEFAULT)
    except ValueError:
        return 1, DEFAULT, "", False
    limit = DEFAULT if limit <= 0 else min(limit, MAX_LIMIT)
    return max(1, number), limit, query.get("sort[column]", ""), query.get("sort[direction]", "").lower() == "desc"


def like(pattern: str, text: str) -> bool:
    """`text LIKE %pattern%` of SQLite."""
    shape = "".join({"%": ".*", "_": "."}.get(char) or _either(char) for char in pattern)
    return re.search(shape, text, re.DOTALL) is not None


def _either(char: str) -> str:
    return f"[{char.lower()}{char.upper()}]" if char.isascii() and char.isalpha() else re.escape(char)


def bytewise(text: str | None) -> bytes:
    """Sorting key of a text."""
    return (text or "").encode("utf-8", errors="surrogatepass")
