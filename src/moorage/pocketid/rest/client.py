"""The Pocket-ID REST client, with one method per operation.

    async with Sessions() as http:
        pocketid = PocketID(http.calls, Server(url, key))
        clients = await pocketid.list_oidc_clients()

Methods return frozen values and raise `PocketIDError`, such as `NotFound` for an unknown ID.
"""

from typing import Final
from uuid import uuid4

from .apis import Apis
from .dialect import ADMIN
from .errors import Forbidden, NotFound
from .groups import Groups
from .oidc_clients import Clients
from .requests import Call
from .users import Users

CLIENTS_WRITE: Final = "clients:write"
NEEDED_SCOPES: Final = (
    *(f"{objects}:{right}" for objects in ("clients", "users", "groups", "apis") for right in ("read", "write")),
    "users:login-codes",
    "config:read",
)
"""The scopes with which all five kinds work, except for administrators."""
_WRITE_SCOPES: Final = {
    CLIENTS_WRITE: "clients",
    "users:write": "users",
    "groups:write": "user-groups",
    "apis:write": "apis",
}
"""Each scope, with a collection whose objects it may change."""


class PocketID(Clients, Apis, Groups, Users):
    """A client for one server and credential."""

    async def missing_write_scopes(self) -> tuple[str, ...]:
        """Return the scopes that the credential lacks to change the objects that Moorage manages.

        No route tells a key its scopes. So this sends an empty patch for an object that cannot exist, which the server
        refuses for a missing scope before it looks for the object.
        """
        if not (await self._dialect()).has_scopes:
            return ()

        missing = []
        for scope, collection in _WRITE_SCOPES.items():
            path = f"{ADMIN}/{collection}"
            shown = f"{path}/<unused ID>"  # a random ID in an error would change the status at every reconcile
            call = Call("check_scope", "PATCH", f"{path}/{uuid4()}", body={}, read_only=True, shown=shown)
            try:
                await self.request(call)
            except Forbidden:
                missing.append(scope)
            except NotFound:
                continue
        return tuple(missing)
