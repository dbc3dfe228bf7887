"""The Pocket-ID REST client, with one method per operation.

    async with Sessions() as http:
        pocketid = PocketID(http.calls, Server(url, key))
        clients = await pocketid.list_oidc_clients()

Methods return frozen values and raise `PocketIDError`, such as `NotFound` for an unknown ID.
"""

from .apis import Apis
from .groups import Groups
from .oidc_clients import Clients
from .parsing import object_of
from .requests import Call
from .users import Users
from .version import Version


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
