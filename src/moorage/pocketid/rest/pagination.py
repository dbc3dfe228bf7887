"""Read paginated lists.

The server repeats the last page beyond the end, so its page count ends the read. A list that changes meanwhile is read
again. A concurrent deletion can still hide a row, so confirm an absence by ID.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final, TypeVar

from moorage.core.secret import SecretText

from .errors import InvalidResponse, TooLarge, Unreachable
from .parsing import list_of, object_of, unique
from .requests import Call, Caller
from .rows import Rows

PAGE_LIMIT: Final = 1000
SECONDS_LIMIT: Final = 300.0
"""For a whole list, including retries."""
MAX_ATTEMPTS: Final = 3
T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Paged:
    operation: str
    path: str
    sort: str
    search: str = ""
    session: SecretText | None = None

    @property
    def name(self) -> str:
        """The key for memory accounting. Each search counts separately."""
        return f"{self.path}?{self.search}" if self.search else self.path

    def page(self, number: int, rows: int) -> Call:
        params = [
            ("pagination[page]", str(number)),
            ("pagination[limit]", str(rows)),
            ("sort[column]", self.sort),
            ("sort[direction]", "asc"),
        ]
        return Call(
            self.operation,
            "GET",
            self.path,
            params + ([("search", self.search)] if self.search else []),
            session=self.session,
        )


async def list_all(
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
            for _ in range(MAX_ATTEMPTS):
                found, still = await _read(caller, listing, read, rows)
                if still and unique(found):
                    whole = True
                    return found
                del found  # free the rows before the next attempt
    except TimeoutError:
        raise Unreachable(f"GET {listing.path}", f"the list was incomplete after {SECONDS_LIMIT:.0f} seconds") from None
    finally:
        caller.scale.finish(listing.name, kept=whole and not listing.search and listing.session is None)
    raise InvalidResponse(f"GET {listing.path}", f"the list changed during each of {MAX_ATTEMPTS} attempts")


async def _read(
    caller: Caller, listing: Paged, read: Callable[[Any], T], rows: Callable[[str], Rows[T]]
) -> tuple[tuple[T, ...], bool]:
    """Return the rows and whether the list was stable. Restart with smaller pages if one is too large."""
    while True:
        try:
            return await _read_pages(caller, listing, read, rows(f"GET {listing.path}"))
        except TooLarge:
            if not caller.scale.shrink(listing.path):
                raise


async def _read_pages(
    caller: Caller, listing: Paged, read: Callable[[Any], T], rows: Rows[T]
) -> tuple[tuple[T, ...], bool]:
    totals: set[int] = set()
    largest = 0
    size = caller.scale.size(listing.path)

    for number in range(1, PAGE_LIMIT + 1):
        page = await caller.request(listing.page(number, size))
        largest = max(largest, page.weight)
        response = object_of(f"GET {listing.path}", page.body)
        rows.add([read(item) for item in list_of(f"GET {listing.path}", response.get("data"))], page.weight)
        caller.scale.measure(listing.name, rows.weight)

        pagination = object_of(f"GET {listing.path}", response.get("pagination"))
        totals.add(_count(listing, pagination, "totalItems"))
        current = _count(listing, pagination, "currentPage")
        if current >= _count(listing, pagination, "totalPages"):
            if not listing.search:  # search results are not representative
                caller.scale.grow(listing.path, size, largest)
            return tuple(rows.found), totals == {len(rows.found)} and current == number
        if current != number:
            return tuple(rows.found), False

    raise InvalidResponse(f"GET {listing.path}", f"the list does not end after {PAGE_LIMIT} pages")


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
