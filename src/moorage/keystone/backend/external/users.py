"""Find out whether Keystone uses a directory, by asking it for a user.

Nothing else shows this: the API stores a configuration even where Keystone ignores it, and does not expose files.
"""

from __future__ import annotations

from typing import Final

from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import InvalidResponse, NotConnected, Refused, ServerFailed, Unreachable

from .state import IGNORED, UNUSABLE, UserLookup

_SHOWN: Final = 3


async def find_user(identity: Identity, domain: str, name: str, *, may_list: bool) -> UserLookup:
    """Ask for `name`, who is expected in the directory. With `may_list`, fall back to a sample of the domain's users.

    Raises:
        IdentityError: the failure says nothing about the directory.
    """
    try:
        return await _find(identity, domain, name, may_list=may_list)
    except NotConnected:
        raise
    except (ServerFailed, Unreachable, Refused, InvalidResponse) as error:
        return UserLookup(UNUSABLE, str(error))


async def _find(identity: Identity, domain: str, name: str, *, may_list: bool) -> UserLookup:
    if name and await _is_in_directory(identity, domain, name):
        return UserLookup("Found", name)
    if not may_list:
        return UserLookup(IGNORED)
    sample = await identity.directory.users(domain)
    if local := [user.name for user in sample if user.is_local]:
        return UserLookup(IGNORED, local_users=tuple(sorted(local)[:_SHOWN]))
    other = next((user.name for user in sample if user.name), "")
    if other and await _is_in_directory(identity, domain, other):
        return UserLookup("Found", other)
    return UserLookup(IGNORED)


async def _is_in_directory(identity: Identity, domain: str, name: str) -> bool:
    return any(not user.is_local for user in await identity.directory.users(domain, name))
