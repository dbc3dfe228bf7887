"""Serve the list that every worker of every API polls, without reading the store for each of them."""

import asyncio
import time
from typing import Final

from moorage.core.meta import JsonObject
from moorage.delegation.access_changes import ChangeLog
from moorage.delegation.models import Record
from moorage.delegation.store.base import Store

from .keys import KeyRepository, Keyring

MAX_AGE: Final = 0.5
"""Seconds for which a node reuses what it has read. It never uses an older reading, even if the store is down."""


class RevocationQuery(Record):
    after: str | None = None
    """Also list the changes since this `cursor` of an earlier response, or all recent ones if it is empty."""


class RevocationList:
    def __init__(self, store: Store, keys: KeyRepository) -> None:
        self._keys = keys
        self._changes = ChangeLog(store)
        self._changes_read_at = -float("inf")
        self._keyrings: dict[str, tuple[float, Keyring]] = {}
        self._changes_lock = asyncio.Lock()

    def continues(self, domain_id: str, cursor: str) -> bool:
        """Whether a request continues an earlier one, which makes its response cheap."""
        return domain_id in self._keyrings and self._changes.continues(cursor)

    async def since(self, domain_id: str, cursor: str, earliest: float) -> JsonObject | None:
        """Return a domain's list with the changes after a cursor, or None if the domain has no keys.

        Changes that expired before the time `earliest` are left out.
        """
        fresh_from = time.monotonic() - MAX_AGE
        keyring = await self._keyring(domain_id, fresh_from)
        if keyring is None:
            return None

        async with self._changes_lock:
            if self._changes_read_at <= fresh_from:
                started = time.monotonic()
                await self._changes.refresh(earliest)
                self._changes_read_at = started

        now = time.time()
        return {
            "revoked_jtis": keyring.revoked(now),
            "key_ids": [key.kid for key in keyring.published(now)],
            "changes": self._changes.digests_after(cursor),
            "cursor": self._changes.cursor,
            "time": now,
        }

    async def _keyring(self, domain_id: str, fresh_from: float) -> Keyring | None:
        """Reading a keyring also checks that the store was not rolled back."""
        cached = self._keyrings.get(domain_id)
        if cached and cached[0] > fresh_from:
            return cached[1]

        started = time.monotonic()
        keyring = await self._keys.get(domain_id)
        if keyring:
            self._keyrings[domain_id] = (started, keyring)
        return keyring
