"""The Pocket-ID REST client, with one method per operation.

    async with Sessions() as http:
        pocketid = PocketID(http.calls, Server(url, key))
        clients = await pocketid.list_oidc_clients()

Methods return frozen values and raise `PocketIDError`, such as `NotFound` for an unknown ID.
"""

from __future__ import annotations

from .apis import Apis
from .errors import (
    AlreadyExists,
    FieldFault,
    Forbidden,
    InvalidResponse,
    LogoRefused,
    NotFound,
    PocketIDError,
    RateLimited,
    Refused,
    ServerFailed,
    Unauthorized,
    Unreachable,
)
from .groups import Groups
from .models import (
    CIMD,
    SECRET_CAP,
    STATIC_KEY_OWNER,
    Access,
    Api,
    ApiKey,
    Claim,
    Client,
    ClientSecret,
    CreatedApiKey,
    CreatedClient,
    CreatedSecret,
    Grant,
    Group,
    GroupName,
    Permission,
    ScimProvider,
    User,
    audience,
    nfc,
)
from .oidc_clients import Clients, Side
from .parsing import object_of
from .requests import Call, Observer, Result, Server
from .users import Users
from .version import Feature, Support, Version, dropped

__all__ = [
    "CIMD",
    "SECRET_CAP",
    "STATIC_KEY_OWNER",
    "Access",
    "AlreadyExists",
    "Api",
    "ApiKey",
    "Claim",
    "Client",
    "ClientSecret",
    "CreatedApiKey",
    "CreatedClient",
    "CreatedSecret",
    "Feature",
    "FieldFault",
    "Forbidden",
    "Grant",
    "Group",
    "GroupName",
    "InvalidResponse",
    "LogoRefused",
    "MadeApiKey",
    "MadeClient",
    "MadeSecret",
    "NotFound",
    "Observer",
    "Permission",
    "PocketID",
    "PocketIDError",
    "RateLimited",
    "Refused",
    "Result",
    "ScimProvider",
    "Server",
    "ServerFailed",
    "Side",
    "Support",
    "Unauthorized",
    "Unreachable",
    "User",
    "Version",
    "audience",
    "dropped",
    "nfc",
]


class PocketID(Clients, Apis, Groups, Users):
    """A client for one server and API key."""

    async def get_current_version(self) -> Version:
        """Return the server's version. This is also the cheapest check that the key is valid."""
        response = await self.request_json(Call("get_current_version", "GET", "/api/version/current"))
        return Version.of(object_of("version", response, "currentVersion")["currentVersion"])

    async def get_issuer(self) -> str:
        """Return the issuer in the server's discovery document."""
        response = await self.request_json(Call("get_issuer", "GET", "/.well-known/openid-configuration"))
        return str(object_of("discovery document", response, "issuer")["issuer"])


MadeApiKey, MadeClient, MadeSecret = CreatedApiKey, CreatedClient, CreatedSecret  # the released names
