"""Read paginated lists.

The server repeats the last page beyond the end, so its page count ends the read. A list that changes meanwhile is read
again. A concurrent deletion can still hide a row, so confirm an absence by ID.

The server sorts by one column, and PostgreSQL orders equal values differently for each page, which repeats some rows
and hides others. A list without a unique column is therefore read in further orders, until every row was seen.
"""

import asyncio
import json
from collections.abc import Callable
from dataclasses import dataclass
from itertools import cycle, islice
from typing import Any, Final

from .caller import Caller
from .errors import InvalidResponse, ListChanged, TooLarge, Unreachable
from .json_size import decoded_size
from .listings import Identified
from .parsing import list_of, object_of
from .requests import Authorization, Call
from .rows import Rows

PAGE_LIMIT: Final = 1000
SECONDS_LIMIT: Final = 300.0
"""For a whole list, including retries."""
MAX_ATTEMPTS: Final = 3
NO_UNIQUE_COLUMN: Final = ("createdAt", "id", "name")
"""Creation times rarely repeat. The server cannot sort by `id`, so it then uses the order in which rows are stored."""


@dataclass(frozen=True, slots=True)
class Paged:
    """A list. `sort` is a unique column, or the columns of successive attempts.

    `discard` names a large member of each row that is not kept.
    """

    operation: str
    path: str
    sort: tuple[str, ...]
    search: str = ""
    session: Authorization | None = None
    discard: str = ""

    @property
    def name(self) -> str:
        """The key for memory accounting. Each search counts separately."""
        return f"{self.path}?{self.search}" if self.search else self.path

    def page(self, number: int, rows: int, column: str) -> Call:
        params = [
            ("pagination[page]", str(number)),
            ("pagination[limit]", str(rows)),
            ("sort[column]", column),
            ("sort[direction]", "asc"),
        ]
        return Call(
            self.operation,
            "GET",
            self.path,
            params + ([("search", self.search)] if self.search else []),
            session=self.session,
        )


async def list_all[T: Identified](
    caller: Caller, listing: Paged, read: Callable[[Any], T], rows: Callable[[str], Rows[T]] = Rows
) -> tuple[T, ...]:
    """Return every row once.

    Raises:
        InvalidResponse: the list never ends or keeps changing.
        Unreachable: reading timed out.
    """
    whole = False
    try:
        async with asyncio.timeout(SECONDS_LIMIT):
            found = rows(f"GET {listing.path}")
            for column in islice(cycle(listing.sort), MAX_ATTEMPTS):
                total = await _read(caller, listing, column, read, found)
                if total == len(found.found):
                    whole = True
                    return tuple(found.found)
                if total is None or total < len(found.found):
                    found.clear()
    except TimeoutError:
        raise Unreachable(f"GET {listing.path}", f"the list was incomplete after {SECONDS_LIMIT:.0f} seconds") from None
    finally:
        caller.scale.finish(listing.name, kept=whole and not listing.search and listing.session is None)
    raise ListChanged(f"GET {listing.path}", f"the list changed during each of {MAX_ATTEMPTS} attempts")


async def _read[T: Identified](
    caller: Caller, listing: Paged, column: str, read: Callable[[Any], T], rows: Rows[T]
) -> int | None:
    """Add the rows that are missing, and return the server's count, or None if the list changed.

    Restart with smaller pages if one is too large.
    """
    while True:
        try:
            return await _read_pages(caller, listing, column, read, rows)
        except TooLarge:
            if not caller.scale.shrink(listing.path):
                raise
            rows.clear()


async def _read_pages[T: Identified](
    caller: Caller, listing: Paged, column: str, read: Callable[[Any], T], rows: Rows[T]
) -> int | None:
    totals: set[int] = set()
    known = {row.id for row in rows.found}
    largest = 0
    size = caller.scale.size(listing.path)

    for number in range(1, PAGE_LIMIT + 1):
        page = await caller.request(listing.page(number, size, column))
        largest = max(largest, page.weight)
        response = object_of(f"GET {listing.path}", page.body)
        items, weight = _kept(listing, list_of(f"GET {listing.path}", response.get("data")), page.weight)
        listed = [read(item) for item in items]
        new = {row.id: row for row in listed if row.id not in known}
        known.update(new)

        rows.add(list(new.values()), weight * len(new) // len(listed) if listed else weight, page.weight)
        caller.scale.measure(listing.name, rows.weight)

        pagination = object_of(f"GET {listing.path}", response.get("pagination"))
        totals.add(_count(listing, pagination, "totalItems"))
        current = _count(listing, pagination, "currentPage")
        if current >= _count(listing, pagination, "totalPages"):
            if not listing.search:  # search results are not representative
                caller.scale.grow(listing.path, size, largest)
            return totals.pop() if len(totals) == 1 and current == number else None
        if current != number:
            return None

    raise InvalidResponse(f"GET {listing.path}", f"the list does not end after {PAGE_LIMIT} pages")


def _kept(listing: Paged, items: list[Any], weight: int) -> tuple[list[Any], int]:
    """Return the rows of a page without their discarded member, and the memory that they need."""
    if not listing.discard:
        return items, weight

    objects = (object_of(f"GET {listing.path}", item) for item in items)
    kept = [{name: value for name, value in item.items() if name != listing.discard} for item in objects]
    return kept, decoded_size(json.dumps(kept, separators=(",", ":")).encode())


def _count(listing: Paged, pagination: dict[str, Any], name: str) -> int:
    value = pagination.get(name)
    if not isinstance(value, int) or isinstance(value, bool) or value < 0:
        raise InvalidResponse(f"GET {listing.path}", f"the response has no {name}")
    return value


def pattern(name: str) -> str:
    """Build a search pattern. Backslashes become wildcards, because some databases treat them as escapes.

    The search may match more than the name, so compare the results.
    """
    return name.replace("\\", "_")
