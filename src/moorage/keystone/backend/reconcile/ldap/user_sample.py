"""Get a sample of a domain's users from Keystone, even if its directory is too large to list.

Keystone reads the whole directory for any list, whatever its `limit`, and OpenLDAP refuses more than 500 entries by
default. A search by the first letters of the name stays below that limit.
"""

from typing import Final, NamedTuple

from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.directory import User
from moorage.openstack.identity.errors import ListTooLong
from moorage.openstack.scripts.directory_sample import PEOPLE

MAX_PREFIX_SEARCHES: Final = 200
NO_SAMPLE: Final = "the directory is too large to list, and no search by the start of a name finds a user"
_CHARACTERS: Final = "0123456789aeusmdtcrlnibpjkghfovwzyxq.-_"
"""Digits come first, because numbered accounts such as `s1234567` need the most levels."""


class Sample(NamedTuple):
    users: list[User]
    is_listable: bool


async def sample_users(identity: Identity, domain: str, *, only_enabled: bool = False) -> Sample:
    """Raises IdentityError, which is ListTooLong if the directory is too large and no narrower search finds a user."""
    try:
        return Sample(await identity.directory.sample(domain, only_enabled=only_enabled), is_listable=True)
    except ListTooLong as error:
        users = await _by_prefixes(identity, domain, only_enabled=only_enabled)
        if not users and not only_enabled:
            why = f"{NO_SAMPLE}: raise the bind account's size limit, or let Moorage reach the directory"
            raise ListTooLong("GET /users", why, error.status) from None
        return Sample(users, is_listable=False)


async def _by_prefixes(identity: Identity, domain: str, *, only_enabled: bool) -> list[User]:
    """Search depth first, and extend each prefix that still matches too many users."""
    users: list[User] = []
    pending = _extended("")

    for _ in range(MAX_PREFIX_SEARCHES):
        if not pending or len(users) >= PEOPLE:
            break

        prefix = pending.pop()
        try:
            users += await identity.directory.sample(domain, prefix=prefix, only_enabled=only_enabled)
        except ListTooLong:
            pending += _extended(prefix)

    return users


def _extended(prefix: str) -> list[str]:
    return [prefix + character for character in reversed(_CHARACTERS)]
