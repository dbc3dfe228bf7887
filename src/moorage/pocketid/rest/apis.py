"""REST operations on APIs, permissions and grants.

Before 3.2, the server silently drops unknown permissions and a public client's client access, so check its responses.

The built-in API, whose permissions are the server's own admin scopes, is left out of every result. Nothing can
therefore adopt, export, grant or revoke it.
"""

from collections.abc import Iterable
from typing import Final

from .caller import Caller
from .dialect import ADMIN
from .errors import NotFound
from .models import BUILT_IN_API, Access, Api, Grant, Holder, Permission, audience
from .pagination import NO_UNIQUE_COLUMN, Paged, list_all, pattern
from .parsing import access_of, api_of, grant_of, holder_of, list_of
from .requests import Call, quoted
from .version import Feature

_APIS: Final = f"{ADMIN}/apis"


class Apis(Caller):
    async def list_apis(self, search: str = "") -> tuple[Api, ...]:
        """List APIs. `search` is not an exact match."""
        found = await list_all(self, Paged("list_apis", _APIS, ("resource",), search), api_of)
        return tuple(api for api in found if api.id != BUILT_IN_API)

    async def find_api_of(self, resource: str) -> Api | None:
        """Find the API with this audience, ignoring trailing slashes."""
        expected = audience(resource)
        found = await self.list_apis(pattern(expected))
        return next((item for item in found if audience(item.resource) == expected), None)

    async def get_api(self, id: str) -> Api:
        return api_of(await self.request_json(Call("get_api", "GET", _api(id))))

    async def create_api(self, name: str, resource: str) -> Api:
        """Create an API. Raise `AlreadyExists` if the resource is taken."""
        return api_of(
            await self.request_json(Call("create_api", "POST", _APIS, body={"name": name, "resource": resource}))
        )

    async def update_api(self, id: str, name: str) -> Api:
        """Rename an API."""
        return api_of(await self._update("update_api", _api(id), {}, {"name": name}))

    async def update_api_setting(self, id: str, feature: Feature, value: str) -> Api:
        """Set the signing algorithm or the client for token exchange. An empty value resets it."""
        await self._require(feature)
        return api_of(await self._update("update_api", _api(id), {}, {feature.member: value or None}))

    async def delete_api(self, id: str) -> None:
        """Delete an API with its permissions and grants."""
        await self.request_json(Call("delete_api", "DELETE", _api(id)))

    async def update_api_permissions(self, id: str, permissions: Iterable[Permission]) -> Api:
        """Replace the permissions. Existing keys keep their IDs, and removed keys lose their grants."""
        listed = [_permission_body(item) for item in permissions]
        call = Call("update_api_permissions", "PUT", f"{_api(id)}/permissions", body={"permissions": listed})
        return api_of(await self.request_json(call))

    async def set_api_cimd_access(self, id: str, enabled: bool, permission_ids: Iterable[str]) -> Api:
        body = {"enabled": enabled, "permissionIds": sorted(set(permission_ids))}
        return api_of(await self.request_json(Call("set_api_cimd_access", "PUT", f"{_api(id)}/cimd-access", body=body)))

    async def list_api_holders(self, id: str) -> tuple[Holder, ...]:
        """List the clients with a direct grant on the API."""
        rows = await list_all(self, Paged("list_api_holders", f"{_api(id)}/clients", NO_UNIQUE_COLUMN), holder_of)
        return tuple(row for row in rows if row.access.grants_anything)

    async def list_api_client_grants(self, client_id: str) -> tuple[Grant, ...]:
        return tuple(grant for grant in await self._grants(client_id) if grant.api.id != BUILT_IN_API)

    async def may_use_built_in_api(self, client_id: str) -> bool:
        """Whether a client can get tokens that administer the server."""
        if not (await self._dialect()).has_scopes:
            return False
        return any(grant.api.id == BUILT_IN_API for grant in await self._grants(client_id))

    async def _grants(self, client_id: str) -> tuple[Grant, ...]:
        path = f"{ADMIN}/api-access/{quoted(client_id)}/apis"
        found = await self.request_json(Call("list_api_client_grants", "GET", path))
        return tuple(grant_of(item) for item in list_of(f"GET {path}", found))

    async def set_api_client_grant(self, id: str, client_id: str, access: Access) -> Access:
        """Replace a grant and return what the server applied."""
        body = {
            "userDelegatedAccess": access.user_delegated,
            "clientAccess": access.client,
            "userDelegatedPermissionIds": sorted(access.user_delegated_permissions),
            "clientPermissionIds": sorted(access.client_permissions),
        }
        return access_of(await self.request_json(Call("set_api_client_grant", "PUT", _grant(id, client_id), body=body)))

    async def remove_api_client_grant(self, id: str, client_id: str) -> None:
        """Revoke a grant. This is idempotent while the API and client exist."""
        await self.request_json(Call("remove_api_client_grant", "DELETE", _grant(id, client_id)))


def _api(id: str) -> str:
    if id == BUILT_IN_API:
        raise NotFound(f"API {id}", "it is Pocket-ID's built-in API, which Moorage does not manage")
    return f"{_APIS}/{quoted(id)}"


def _permission_body(item: Permission) -> dict[str, str]:
    body = {"key": item.key, "name": item.name, "description": item.description}
    return body | {"icon": item.icon} if item.icon else body


def _grant(id: str, client_id: str) -> str:
    return f"{_api(id)}/clients/{quoted(client_id)}"
