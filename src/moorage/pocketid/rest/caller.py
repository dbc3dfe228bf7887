"""Send each request with the server's credential, and in the dialect of its version."""

import asyncio
import os
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from http import HTTPStatus
from typing import Any, Final

from moorage.core.digest import concealed_digest
from moorage.core.secret import SecretText
from moorage.http import client as calls

from .dialect import ADMIN, V2, V3, Dialect
from .errors import Forbidden, InvalidResponse, NoSuchRoute, Unauthorized, Unsupported
from .memory_budget import MemoryBudget, ServerUsage
from .parsing import object_of
from .requests import Authorization, Call, ClientCredentials, Observer, RestResponse, Server, Transport
from .version import Feature, Support, Version

_DIGEST_KEY: Final = os.urandom(32)
FIRST_USE: Final = 0.2
"""Seconds before retrying a rejected key. On 2.x, concurrent first uses of a static key fail."""


@dataclass
class SharedState:
    """Results that all callers of one server reuse.

    Args:
        probed: the dialect of a server whose version cannot be parsed.
        tokens: access tokens, by the digest of their client's credentials.
        refused: the digests whose token has lacked a scope.
    """

    probed: Dialect | None = None
    tokens: dict[str, SecretText] = field(default_factory=dict)
    refused: set[str] = field(default_factory=set)
    token_lock: asyncio.Lock = field(default_factory=asyncio.Lock)


class Caller(Transport):
    """Sends requests with one credential.

    `scale` tracks the memory used by this server's lists. Without it, usage is not shared with other callers.
    """

    def __init__(
        self,
        http: calls.Calls,
        server: Server,
        observer: Observer = lambda _operation, _result, _seconds: None,
        scale: ServerUsage | None = None,
        shared: SharedState | None = None,
    ) -> None:
        super().__init__(http, server, observer)
        self.scale = MemoryBudget().of(server.url) if scale is None else scale
        self._shared = shared or SharedState()
        self._version = server.version
        self._accepted = False
        self.on_unknown_route: Callable[[], None] = lambda: None
        """Called when the server lacks a route of the admin API, as after an upgrade that `server.version` predates."""

    @property
    def client_id(self) -> str | None:
        """The client as which it authenticates, or None for an API key."""
        credential = self._server.credential
        return credential.id if isinstance(credential, ClientCredentials) else None

    @cached_property
    def reader(self) -> str:
        """A digest that identifies the credential. It differs between processes."""
        credential = self._server.credential
        if isinstance(credential, ClientCredentials):
            return concealed_digest(f"{credential.id}\n{credential.secret.reveal()}", _DIGEST_KEY)
        return concealed_digest(credential.reveal(), _DIGEST_KEY)

    async def get_current_version(self) -> Version:
        """Return the server's version. This is also the cheapest check that the credential is valid."""
        response = await self.request_json(Call("get_current_version", "GET", "/api/version/current"))
        self._version = Version.of(object_of("version", response, "currentVersion")["currentVersion"])
        self._shared.probed = None  # another build can report the same text
        return self._version

    async def get_issuer(self) -> str:
        """Return the issuer in the server's discovery document."""
        response = await self._attempt(Call("get_issuer", "GET", "/.well-known/openid-configuration"), None)
        return str(object_of("discovery document", response.body, "issuer")["issuer"])

    async def supports(self, feature: Feature) -> bool:
        """Whether the server has a feature. A build that is no release has all those of its major version."""
        support = (await self._known_version()).supports(feature)
        if support is Support.BY_READBACK:
            return feature.since[0] <= (await self._dialect()).major
        return support is Support.YES

    async def request_json(self, call: Call) -> Any:
        """Send a request and return its decoded JSON, or None for an empty body. Raises PocketIDError."""
        return (await self.request(call)).body

    async def request(self, call: Call) -> RestResponse:
        """Send a request and return the whole response. Raises PocketIDError."""
        if not call.path.startswith(ADMIN):
            return await self._authenticated(call)

        dialect = await self._dialect()
        if dialect is not V3:
            call = replace(call, path=dialect.path(call.path), body=dialect.body(call.path, call.body))

        try:
            return await self._authenticated(call)
        except NoSuchRoute:
            self.on_unknown_route()
            raise

    async def _update(self, operation: str, path: str, stored: Mapping[str, Any], changes: Mapping[str, Any]) -> Any:
        """Change some members of an object. `stored` has the others, for a server that replaces the whole object."""
        if (await self._dialect()).patches:
            return await self.request_json(Call(operation, "PATCH", path, body=dict(changes)))
        return await self.request_json(Call(operation, "PUT", path, body=_merged(stored, changes)))

    async def _require(self, feature: Feature) -> None:
        """Refuse to send a restriction that the server would drop."""
        if not await self.supports(feature):
            raise Unsupported(feature.member, f"it needs Pocket-ID {feature.release}, and this server would ignore it")

    async def _known_version(self) -> Version:
        return self._version or await self.get_current_version()

    async def _dialect(self) -> Dialect:
        number = (await self._known_version()).number
        if number is not None:
            return V2 if number[0] <= V2.major else V3

        if self._shared.probed is None:
            self._shared.probed = await self._probe_dialect()
        return self._shared.probed

    async def _probe_dialect(self) -> Dialect:
        """Ask for a route that only version 3 has."""
        try:
            await self._authenticated(Call("probe_version", "GET", f"{ADMIN}/clients", [("pagination[limit]", "1")]))
        except NoSuchRoute:
            return V2
        except Forbidden:
            return V3  # the route exists, since it checked the scope
        return V3

    async def _authenticated(self, call: Call) -> RestResponse:
        credential = self._server.credential
        if call.session is not None:
            return await self._attempt(call, call.session)
        if isinstance(credential, ClientCredentials):
            return await self._with_token(call, credential)
        return await self._with_key(call, Authorization("X-API-Key", credential))

    async def _with_key(self, call: Call, key: Authorization) -> RestResponse:
        try:
            response = await self._attempt(call, key)
        except Unauthorized:
            if self._accepted:
                raise
            await asyncio.sleep(FIRST_USE)
            response = await self._attempt(call, key)

        self._accepted = True
        return response

    async def _with_token(self, call: Call, client: ClientCredentials) -> RestResponse:
        """Send the shared token, and replace it once the server rejects it, as after its expiry."""
        token = await self._token(client)
        try:
            return await self._attempt(call, Authorization.bearer(token))
        except Unauthorized:
            return await self._attempt(call, Authorization.bearer(await self._token(client, rejected=token)))
        except Forbidden:
            self._shared.refused.add(self.reader)
            raise

    def drop_refused_token(self) -> bool:
        """Drop a token that has lacked a scope, and return whether there was one. Its client may have it by now."""
        if self.reader not in self._shared.refused:
            return False

        self._shared.refused.remove(self.reader)
        self._shared.tokens.pop(self.reader, None)
        return True

    async def _token(self, client: ClientCredentials, rejected: SecretText | None = None) -> SecretText:
        tokens = self._shared.tokens
        if rejected is not None and tokens.get(self.reader) is rejected:
            del tokens[self.reader]

        if self.reader not in tokens:
            async with self._shared.token_lock:
                if self.reader not in tokens:
                    tokens[self.reader] = await self._new_token(client)
        return tokens[self.reader]

    async def _new_token(self, client: ClientCredentials) -> SecretText:
        """Get a token for the built-in API, with all the scopes that the client holds."""
        form = {
            "grant_type": "client_credentials",
            "client_id": client.id,
            "client_secret": client.secret.reveal(),
            "resource": f"{await self.get_issuer()}/api",
        }
        call = Call("get_access_token", "POST", "/api/oidc/token", body=form, is_form=True, read_only=True)

        try:
            response = await self._attempt(call, None)
        except (Unauthorized, InvalidResponse) as error:  # an OAuth error has no envelope
            if error.status not in (HTTPStatus.BAD_REQUEST, HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN):
                raise
            why = (
                f"no token was issued ({error.status}). spec.external.clientCredentials needs Pocket-ID 3, and the ID"
                " and a valid secret of a client that has client access to the built-in API"
            )
            raise Unauthorized(call.request, why, error.status) from None
        return SecretText(object_of("token response", response.body, "access_token")["access_token"])


def _merged(stored: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    """Apply changes as a merge patch does: objects are merged, and other values are replaced."""
    merged = dict(stored)
    for name, value in changes.items():
        before = stored.get(name)
        merged[name] = _merged(before, value) if isinstance(before, dict) and isinstance(value, dict) else value
    return merged
