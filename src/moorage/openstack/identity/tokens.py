"""Cache Keystone tokens in memory until they expire.

A rejected login is not retried for a while, so that many reconciles cannot lock the account.
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Final

from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText

from .errors import MethodDisabled, Unauthorized

MARGIN: Final = timedelta(seconds=60)
"""A token this close to expiry is not used."""
REFUSAL: Final = timedelta(seconds=30)
"""Delay before a rejected login is retried."""
RECHECK: Final = timedelta(minutes=10)
"""How often a health check logs in again. Each login resets the account's count of failures, so this is not short."""
_EARLIEST: Final = datetime.min.replace(tzinfo=UTC)


@dataclass(frozen=True, slots=True)
class Login:
    """Credentials for one Keystone. `url` ends in `/v3`.

    `since` is when its last bootstrap finished. A new password is rejected until then, so a change resets the retry
    delay.
    """

    url: str
    user: str
    password: SecretText
    since: str = ""
    user_domain: str = "Default"
    project: str | None = "admin"
    """None requests system scope."""
    project_domain: str = "Default"
    is_application_credential: bool = False
    """If so, `user` is its ID and `password` its secret."""
    retry_rejected: bool = True
    """Without it, a rejected login is never repeated, for accounts that the cloud may lock."""


@dataclass(frozen=True, slots=True)
class Token:
    """A token and its expiry. `grounds` contains the IDs of its user and project."""

    text: SecretText
    expires: datetime
    grounds: tuple[str, ...] = ()
    roles: tuple[str, ...] = ()
    holder: JsonObject = field(default_factory=dict, compare=False)
    """The user and the scope, as in the login's response."""
    role_ids: tuple[str, ...] = ()
    endpoints: frozenset[tuple[str, str, str]] | None = None
    """The service type, interface and region of each entry in its catalog, or None if it has no catalog."""


@dataclass
class _Slot:
    token: Token | None = None
    fetched_at: datetime = _EARLIEST
    refused: tuple[datetime, Unauthorized] | None = None
    checked_at: datetime = _EARLIEST
    lockout: Unauthorized | None = None
    """The refusal of a login while the token was still accepted."""
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)


class Tokens:
    """One token per login. Concurrent callers share one authentication request."""

    def __init__(self, now: Callable[[], datetime], refusal: timedelta = REFUSAL) -> None:
        self._now = now
        self._refusal = refusal
        self._slots: dict[Login, _Slot] = {}

    async def get(self, login: Login, fetch: Callable[[], Awaitable[Token]], since: datetime = _EARLIEST) -> Token:
        """Return a valid token that is no older than `since`, or fetch one. A recent rejection is raised again."""
        slot = self._slots.get(login)
        if slot is None:
            slot = self._slots[login] = _Slot()

        if (token := self._valid(slot, since)) is not None:
            return token

        async with slot.lock:
            if (token := self._valid(slot, since)) is not None:
                return token
            if slot.refused is not None and (slot.refused[0] > self._now() or not login.retry_rejected):
                raise slot.refused[1].with_traceback(None)  # or each repeat would lengthen it

            try:
                slot.token = await fetch()
            except MethodDisabled:  # it locks no account, and must end as soon as the method is enabled again
                raise
            except Unauthorized as error:
                slot.refused = (self._now() + self._refusal, error)
                raise

            slot.refused = slot.lockout = None
            slot.fetched_at = slot.checked_at = self._now()
            self._forget_others(login)
            return slot.token

    async def recheck(self, login: Login, fetch: Callable[[], Awaitable[Token]]) -> None:
        """Raise Unauthorized if the account no longer logs in. Call this only after Keystone has accepted the token.

        Keystone shows a lock in no other way. A new password would have revoked the token, so this attempt cannot
        cause a lock, and may be repeated. Other requests keep using the token meanwhile.
        """
        slot = self._slots.setdefault(login, _Slot())

        async with slot.lock:
            if slot.token is not None and self._now() >= slot.checked_at + RECHECK:
                try:
                    slot.token = await fetch()
                except Unauthorized as error:
                    slot.lockout = error
                else:
                    slot.lockout = None
                    slot.fetched_at = self._now()
                slot.checked_at = self._now()

        if slot.lockout is not None:
            raise slot.lockout.with_traceback(None)

    def is_rejected(self, login: Login) -> bool:
        """Whether Keystone rejected the latest attempt at this login."""
        slot = self._slots.get(login)
        return slot is not None and slot.refused is not None

    def restore_rejection(self, login: Login) -> None:
        """Remember a rejection that an earlier process received."""
        error = Unauthorized("login at Keystone", "Keystone rejected this password, so it is not sent again", 401)
        self._slots.setdefault(login, _Slot()).refused = (self._now() + self._refusal, error)

    def _valid(self, slot: _Slot, since: datetime) -> Token | None:
        if slot.token is None or slot.fetched_at < since:
            return None
        return slot.token if slot.token.expires - MARGIN > self._now() else None

    def drop(self, login: Login, token: Token) -> None:
        """Forget a rejected token, unless it was already replaced."""
        slot = self._slots.get(login)
        if slot is None or slot.token is not token:
            return

        slot.token = None
        if slot.lockout is not None:  # the password had changed after all, and a cache had hidden the revocation
            slot.refused = (self._now() + self._refusal, slot.lockout)

    def _forget_others(self, login: Login) -> None:
        """Drop the tokens of replaced passwords."""
        for other in [
            item for item in self._slots if item.url == login.url and item.user == login.user and item != login
        ]:
            del self._slots[other]
