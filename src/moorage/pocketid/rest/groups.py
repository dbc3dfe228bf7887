"""REST operations on user groups. Allowed clients are written only from the client side."""

from collections.abc import Iterable
from typing import Final

from .configuration import Configuration
from .dialect import ADMIN
from .models import Claim, Group, nfc
from .pagination import Paged, list_all, pattern
from .parsing import claims_of, group_of
from .requests import Call, quoted
from .version import Feature

_GROUPS: Final = f"{ADMIN}/user-groups"


class Groups(Configuration):
    async def list_user_groups(self, search: str = "") -> tuple[Group, ...]:
        """List groups with member counts only. `search` is not an exact match."""
        groups = await list_all(self, Paged("list_user_groups", _GROUPS, ("name",), search), group_of)
        return tuple([await self._without_former_ldap_id(group) for group in groups])

    async def find_user_group_named(self, name: str) -> Group | None:
        """Find a group by its unique name, compared in NFC."""
        expected = nfc(name)
        found = await self.list_user_groups(pattern(expected))
        return next((item for item in found if nfc(item.name) == expected), None)

    async def get_user_group(self, id: str) -> Group:
        """Get a group with its members and clients."""
        return await self._group_from(Call("get_user_group", "GET", _group(id)))

    async def create_user_group(self, name: str, friendly_name: str) -> Group:
        """Create a group. Raise `AlreadyExists` if the name is taken."""
        return await self._group_from(Call("create_user_group", "POST", _GROUPS, body=_write(name, friendly_name)))

    async def update_user_group(self, id: str, name: str, friendly_name: str) -> Group:
        """Rename a group. Raise `AlreadyExists` if the name is taken, or `Forbidden` for an LDAP group."""
        response = await self._update("update_user_group", _group(id), {}, _write(name, friendly_name))
        return await self._without_former_ldap_id(group_of(response))

    async def update_user_group_notes(self, id: str, notes: str) -> Group:
        await self._require(Feature.NOTES)
        response = await self._update("update_user_group", _group(id), {}, {"notes": notes})
        return await self._without_former_ldap_id(group_of(response))

    async def delete_user_group(self, id: str) -> None:
        """Delete a group. Clients restricted to it stay restricted."""
        await self.request_json(Call("delete_user_group", "DELETE", _group(id)))

    async def update_user_group_users(self, id: str, user_ids: Iterable[str]) -> Group:
        """Replace the members. The server silently drops unknown IDs."""
        body = {"userIds": sorted(set(user_ids))}
        return await self._group_from(Call("update_user_group_users", "PUT", f"{_group(id)}/users", body=body))

    async def update_user_group_custom_claims(self, id: str, claims: Iterable[Claim]) -> tuple[Claim, ...]:
        """Replace all claims. A reserved or duplicate key raises `Refused` and writes nothing."""
        body = [{"key": item.key, "value": item.value} for item in claims]
        path = f"{ADMIN}/custom-claims/user-group/{quoted(id)}"
        return claims_of(await self.request_json(Call("update_user_group_custom_claims", "PUT", path, body=body)))

    async def _group_from(self, call: Call) -> Group:
        return await self._without_former_ldap_id(group_of(await self.request_json(call)))


def _group(id: str) -> str:
    return f"{_GROUPS}/{quoted(id)}"


def _write(name: str, friendly_name: str) -> dict[str, str]:
    return {"name": name, "friendlyName": friendly_name}
