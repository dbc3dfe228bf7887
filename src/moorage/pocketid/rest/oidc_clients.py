"""REST operations on OIDC clients and their secrets, groups, logos and SCIM providers."""

from collections.abc import Iterable, Mapping
from datetime import datetime
from functools import partial
from typing import Final, Literal

from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText

from .caller import Caller
from .dialect import ADMIN
from .errors import InvalidResponse, NotFound
from .models import Client, CreatedClient, CreatedSecret, ScimProvider
from .pagination import NO_UNIQUE_COLUMN, Paged, list_all
from .parsing import client_of, created_client_of, created_secret_of, scim_provider_of
from .requests import Call, quoted, repeated
from .rows import Rows, client_size, truncate_client
from .version import Feature

_CLIENTS: Final = f"{ADMIN}/clients"
_PROVIDERS: Final = f"{ADMIN}/scim/service-provider"
_GROUP_RETRIES: Final = (0.15, 0.35)
"""Retry delays in seconds. On some databases, concurrent group updates fail with a 500."""
Side = Literal["light", "dark"]


class Clients(Caller):
    async def list_oidc_clients(self) -> tuple[Client, ...]:
        """List clients with their secrets and identities, but only a count of groups."""
        return await list_all(self, Paged("list_oidc_clients", _CLIENTS, NO_UNIQUE_COLUMN), client_of)

    async def outline_oidc_clients(self) -> tuple[Client, ...]:
        """List clients for caching, truncating the largest if the list exceeds its memory limit."""
        gather = partial(Rows[Client], truncate=truncate_client, measure=client_size)
        return await list_all(self, Paged("list_oidc_clients", _CLIENTS, NO_UNIQUE_COLUMN), client_of, gather)

    async def get_oidc_client(self, id: str) -> Client:
        return client_of(await self.request_json(Call("get_oidc_client", "GET", _client(id))))

    async def create_oidc_client(self, write: JsonObject) -> CreatedClient:
        """Create a client. Raise `AlreadyExists` if the ID is taken. After `LogoRefused`, the client still exists."""
        if write.get(Feature.DEVICE_CODE.member) is False:
            await self._require(Feature.DEVICE_CODE)

        return created_client_of(await self.request_json(Call("create_oidc_client", "POST", _CLIENTS, body=write)))

    async def update_oidc_client(self, client: Client, changes: JsonObject) -> Client:
        """Change some settings of a client."""
        return client_of(await self._update("update_oidc_client", _client(client.id), client.body(), changes))

    async def delete_oidc_client(self, id: str) -> None:
        """Delete a client with its secrets, grants and SCIM providers."""
        await self.request_json(Call("delete_oidc_client", "DELETE", _client(id)))

    async def refresh_oidc_client_metadata(self, id: str) -> Client:
        """Refetch the metadata document. Raise `Refused` if the client has none or does not exist."""
        return client_of(
            await self.request_json(Call("refresh_oidc_client_metadata", "POST", f"{_client(id)}/refresh"))
        )

    async def update_oidc_client_allowed_groups(self, id: str, ids: Iterable[str]) -> None:
        """Replace the groups. The server drops unknown IDs and leaves the restriction flag unchanged."""
        body = {"userGroupIds": sorted(set(ids))}
        call = Call("update_oidc_client_allowed_groups", "PUT", f"{_client(id)}/allowed-user-groups", body=body)
        await repeated(_GROUP_RETRIES, lambda: self.request_json(call))

    async def delete_oidc_client_logo(self, id: str, side: Side) -> None:
        params = [("light", "true" if side == "light" else "false")]
        await self.request_json(Call("delete_oidc_client_logo", "DELETE", f"{_client(id)}/logo", params))

    async def create_oidc_client_secret(
        self, id: str, value: SecretText | None = None, expires_at: datetime | None = None
    ) -> CreatedSecret:
        """Add a generated secret, or a value of at least 16 printable ASCII characters. Other secrets stay valid.

        Raises:
            Refused: the client is public or has 20 secrets, or an argument is invalid.
            InvalidResponse: the server stored a different value.
        """
        body = ({"secret": value.reveal()} if value else {}) | (
            {"expiresAt": expires_at.isoformat()} if expires_at else {}
        )
        call = Call("create_oidc_client_secret", "POST", f"{_client(id)}/secrets", body=body)
        created = created_secret_of(await self.request_json(call))
        if value and created.value != value:
            raise InvalidResponse(call.request, "the server stored a different secret than the one sent")
        return created

    async def delete_oidc_client_secret(self, id: str, secret_id: str) -> None:
        path = f"{_client(id)}/secrets/{quoted(secret_id)}"
        await self.request_json(Call("delete_oidc_client_secret", "DELETE", path))

    async def get_oidc_client_scim_service_provider(self, id: str) -> ScimProvider | None:
        """Return the client's provider, if any. If there are several, the server picks one arbitrarily."""
        try:
            path = f"{_client(id)}/scim-service-provider"
            return scim_provider_of(await self.request_json(Call("get_oidc_client_scim_service_provider", "GET", path)))
        except NotFound:
            return None

    async def create_scim_service_provider(
        self, client_id: str, endpoint: str, token: SecretText, flags: Mapping[Feature, bool] | None = None
    ) -> ScimProvider:
        """Create a provider. Before 3.5 the server allows duplicates, so check first."""
        body = await self._provider(client_id, endpoint, token, flags or {})
        call = Call("create_scim_service_provider", "POST", _PROVIDERS, body=body)
        return scim_provider_of(await self.request_json(call))

    async def update_scim_service_provider(
        self, id: str, client_id: str, endpoint: str, token: SecretText, flags: Mapping[Feature, bool] | None = None
    ) -> ScimProvider:
        """Change a provider. An empty token clears the stored one, and flags that are not given stay as they are."""
        body = await self._provider(client_id, endpoint, token, flags or {})
        path = f"{_PROVIDERS}/{quoted(id)}"
        return scim_provider_of(await self._update("update_scim_service_provider", path, {}, body))

    async def _provider(
        self, client_id: str, endpoint: str, token: SecretText, flags: Mapping[Feature, bool]
    ) -> JsonObject:
        body: JsonObject = {"clientId": client_id, "endpoint": endpoint, "token": token.reveal()}
        for feature, is_set in flags.items():
            if is_set:
                await self._require(feature)
            if await self.supports(feature):
                body[feature.member] = is_set
        return body

    async def delete_scim_service_provider(self, id: str) -> None:
        await self.request_json(Call("delete_scim_service_provider", "DELETE", f"{_PROVIDERS}/{quoted(id)}"))


def _client(id: str) -> str:
    return f"{_CLIENTS}/{quoted(id)}"
