"""Identity API calls for a domain's LDAP configuration and its users."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from hashlib import sha256
from typing import Final

from moorage.core.meta import JsonObject

from .errors import NotFound
from .requests import Caller, member, quoted

_LOCAL_ID: Final = re.compile(r"[0-9a-f]{32}")
_MAPPED_ID: Final = re.compile(r"[0-9a-f]{64}")
_SAMPLE: Final = 100
"""Releases before 2025.1 ignore the limit."""


@dataclass(frozen=True, slots=True)
class User:
    id: str
    name: str
    enabled_is_text: bool = False
    enabled: bool = True

    @property
    def is_local(self) -> bool:
        """Whether the user is stored in Keystone's database.

        Outside the default domain, all others have a SHA-256 ID.
        """
        return not is_mapped_id(self.id)


def enabled_is_text(user: JsonObject) -> bool:
    """Whether Keystone passes a directory's flag on unconverted. It then takes even FALSE for true (OSSA-2026-007)."""
    return isinstance(user.get("enabled"), str)


def public_user_id(domain_id: str, local_id: str) -> str:
    """The ID that Keystone derives from a user's ID in a directory or at a provider."""
    return sha256(f"{domain_id}user{local_id}".encode()).hexdigest()


def public_group_id(domain_id: str, local_id: str) -> str:
    return sha256(f"{domain_id}group{local_id}".encode()).hexdigest()


def is_local_id(id: str) -> bool:
    """Whether Keystone generated this ID for a user or group in its own database."""
    return _LOCAL_ID.fullmatch(id) is not None


def is_mapped_id(id: str) -> bool:
    """Whether Keystone derived this user or group ID from one outside its database."""
    return _MAPPED_ID.fullmatch(id) is not None


def may_hide_groups(known_ids: Iterable[str]) -> bool:
    """Whether a domain with these groups may have others that Keystone cannot find by their IDs.

    A directory can omit a group for a while, and its ID mappings can be purged. A local group rules out a directory.
    """
    return all(map(is_mapped_id, known_ids))


class Directory:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    async def config(self, domain: str) -> JsonObject | None:
        """Return the stored configuration without its password, whether or not Keystone uses it."""
        try:
            return member(await self._caller.call("GET", _config_path(domain)), "config")
        except NotFound:
            return None

    async def replace_config(self, domain: str, config: JsonObject) -> None:
        await self._caller.call("PUT", _config_path(domain), body={"config": config})

    async def update_config(self, domain: str, config: JsonObject) -> None:
        """Set these options, and keep the others."""
        await self._caller.call("PATCH", _config_path(domain), body={"config": config})

    async def delete_option(self, domain: str, section: str, name: str) -> None:
        await self._caller.call("DELETE", f"{_config_path(domain)}/{quoted(section)}/{quoted(name)}")

    async def delete_config(self, domain: str) -> None:
        """Delete a domain's configuration. Raises NotFound if there is none."""
        await self._caller.call("DELETE", _config_path(domain))

    async def users(self, domain: str, name: str) -> list[User]:
        return await self._users("/users", {"domain_id": domain, "name": name})

    async def sample(self, domain: str, *, prefix: str = "", only_enabled: bool = False) -> list[User]:
        """Return some of the users whose names start with `prefix`. Keystone reads them all from a directory.

        The sample also includes directory users who logged in earlier, even if the directory is no longer configured.

        Raises:
            ListTooLong: too many users match.
        """
        query = {"domain_id": domain, "limit": str(_SAMPLE)}
        if prefix:
            query["name__istartswith"] = prefix  # Keystone passes only case-insensitive filters on to LDAP
        if only_enabled:
            query["enabled"] = "true"
        return await self._users("/users", query)

    async def members(self, group: str) -> list[User]:
        """List a group's members. Keystone searches the directory once for each member."""
        return await self._users(f"/groups/{quoted(group)}/users", {})

    async def group_names(self, user: str) -> list[str]:
        groups = await self._caller.pages(f"/users/{quoted(user)}/groups", "groups", {})
        return [str(item.get("name")) for item in groups]

    async def _users(self, path: str, query: dict[str, str]) -> list[User]:
        return [_user(item) for item in await self._caller.first_page(path, "users", query)]


def _user(item: JsonObject) -> User:
    is_enabled = bool(item.get("enabled", True))
    return User(str(item.get("id")), str(item.get("name") or ""), enabled_is_text(item), is_enabled)


def _config_path(domain: str) -> str:
    return f"/domains/{quoted(domain)}/config"
