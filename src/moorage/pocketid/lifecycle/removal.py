"""Delete an object in Pocket-ID, and believe that it is gone only if a second request agrees.

A gateway in front of Pocket-ID can answer in its place, even with its error codes. The object would then keep working
after its resource has gone.
"""

from collections.abc import Awaitable, Callable, Iterable
from typing import NamedTuple

from moorage.pocketid.rest.errors import InvalidResponse, NotFound, Unauthorized
from moorage.pocketid.rest.listings import Identified


class Remover(NamedTuple):
    delete: Callable[[str], Awaitable[None]]
    get: Callable[[str], Awaitable[object]]
    list_all: Callable[[], Awaitable[Iterable[Identified]]]

    async def remove(self, id: str) -> bool:
        """Return False if the object was already gone. Raises PocketIDError unless it is gone now."""
        try:
            await self.delete(id)
        except NotFound:
            await self.confirm_absence(id)
            return False

        try:
            await self.get(id)
        except NotFound, Unauthorized:  # a deleted user may have owned the API key
            return True
        raise _contradiction(id, "was reported as deleted")

    async def confirm_absence(self, id: str) -> None:
        """Call this after NotFound. Only Pocket-ID itself can return a whole list."""
        if any(item.id == id for item in await self.list_all()):
            raise _contradiction(id, "was reported as not found")


def _contradiction(id: str, claim: str) -> InvalidResponse:
    why = f"it {claim}, but Pocket-ID still has it; check that no gateway in front of Pocket-ID blocks this request"
    return InvalidResponse(f"the deletion of {id}", why)
