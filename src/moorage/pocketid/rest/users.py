"""REST operations on users, login codes and API keys.

Only a user's own session can manage their keys, so key operations log in with a one-time code. They raise `Forbidden`
if the user is disabled.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from functools import cached_property
from typing import Final

from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText

from .configuration import Configuration
from .dialect import ADMIN
from .errors import InvalidResponse, PocketIDError
from .models import ApiKey, Claim, CreatedApiKey, User
from .pagination import NO_UNIQUE_COLUMN, Paged, list_all, pattern
from .parsing import api_key_of, claims_of, created_api_key_of, object_of, user_of
from .requests import Authorization, Call, quoted
from .version import Feature

_USERS: Final = f"{ADMIN}/users"
_KEYS: Final = "/api/api-keys"
_EXCHANGE: Final = "/api/one-time-access-token"
_COOKIES: Final = ("__Host-session_token", "session_token", "__Host-access_token", "access_token")
"""The names of a session's cookie. They depend on the version, and on whether the server's URL uses TLS."""
_LOGIN: Final = timedelta(minutes=1)


class Users(Configuration):
    async def list_users(self, search: str = "", *, with_groups: bool = True) -> tuple[User, ...]:
        """List users, including `STATIC_KEY_OWNER`. `search` is not an exact match.

        The memberships are most of a large list. Without `with_groups`, every user's `groups` is empty.
        """
        listing = Paged("list_users", _USERS, ("username",), search, discard="" if with_groups else "userGroups")
        users = await list_all(self, listing, user_of)
        return tuple([await self._without_former_ldap_id(user) for user in users])

    async def find_user_named(self, username: str) -> User | None:
        found = await self.list_users(pattern(username))
        return next((item for item in found if item.username.casefold() == username.casefold()), None)

    async def get_user(self, id: str) -> User:
        return await self._user_from(Call("get_user", "GET", _user(id)))

    async def create_user(self, write: JsonObject) -> User:
        """Create a user. A taken username or email raises `AlreadyExists`, but a taken ID raises `ServerFailed`."""
        return await self._user_from(Call("create_user", "POST", _USERS, body=write))

    async def update_user(self, user: User, changes: JsonObject) -> User:
        """Change some fields of a user. For an LDAP user, the server stores only the locale."""
        response = await self._update("update_user", _user(user.id), user.body(), changes)
        return await self._without_former_ldap_id(user_of(response))

    async def has_users(self) -> bool:
        """Whether the server has a user. Until then, it lets anyone sign up as its administrator."""
        try:
            await self.request_json(Call("check_initial_setup", "GET", "/api/signup/setup"))
        except InvalidResponse as error:
            if error.reason == "setup_not_available":
                return True
            raise
        return False

    async def delete_user(self, id: str) -> None:
        """Delete a user and their API keys."""
        await self.request_json(Call("delete_user", "DELETE", _user(id)))

    async def update_user_custom_claims(self, id: str, claims: Iterable[Claim]) -> tuple[Claim, ...]:
        """Replace all claims. A reserved or duplicate key raises `Refused` and writes nothing."""
        body = [{"key": item.key, "value": item.value} for item in claims]
        path = f"{ADMIN}/custom-claims/user/{quoted(id)}"
        return claims_of(await self.request_json(Call("update_user_custom_claims", "PUT", path, body=body)))

    async def create_one_time_access_token(self, id: str, life: timedelta) -> SecretText:
        """Create a code for `<server>/lc/<code>`. `life` must be over one second and at most 744 hours."""
        path = f"{_user(id)}/one-time-access-token"
        body = {"ttl": int(life.total_seconds())}
        response = await self.request_json(Call("create_one_time_access_token", "POST", path, body=body))
        return SecretText(object_of("one-time access token", response, "token")["token"])

    async def create_api_key_for_user(
        self, id: str, name: str, expires_at: datetime, description: str = "", scopes: Sequence[str] = ()
    ) -> CreatedApiKey:
        """Create a key. A server that has scopes requires at least one."""
        body: JsonObject = {"name": name, "expiresAt": expires_at.isoformat(), "description": description or None}
        if scopes:
            await self._require(Feature.KEY_SCOPES)
            body["scopes"] = list(scopes)

        session = await self._session_of(id)
        call = Call("create_api_key_for_user", "POST", _KEYS, body=body, session=session)
        return created_api_key_of(await self.request_json(call))

    async def list_api_keys(self, user_id: str) -> tuple[ApiKey, ...]:
        session = await self._session_of(user_id)
        return await list_all(self, Paged("list_api_keys", _KEYS, NO_UNIQUE_COLUMN, session=session), api_key_of)

    async def delete_api_key(self, user_id: str, id: str) -> None:
        session = await self._session_of(user_id)
        await self.request_json(Call("delete_api_key", "DELETE", f"{_KEYS}/{quoted(id)}", session=session))

    async def update_api_key_scopes(self, user_id: str, id: str, scopes: Sequence[str]) -> None:
        """Replace a key's scopes. Its token stays the same."""
        await self._require(Feature.KEY_SCOPES)
        session = await self._session_of(user_id)
        path = f"{_KEYS}/{quoted(id)}"
        await self.request_json(Call("update_api_key", "PATCH", path, body={"scopes": list(scopes)}, session=session))

    @property
    def has_open_session(self) -> bool:
        """Whether the server stores a session of this caller. A bearer token cannot be revoked, and only expires."""
        return any(session.header == "Cookie" for session in self._sessions.values())

    async def log_out(self) -> None:
        """End the sessions, which would otherwise last a day. A failure is ignored, since nobody else has them."""
        while self._sessions:
            _, session = self._sessions.popitem()
            with suppress(PocketIDError):
                await self.request(Call("log_out", "POST", "/api/webauthn/logout", session=session, read_only=True))

    async def _user_from(self, call: Call) -> User:
        return await self._without_former_ldap_id(user_of(await self.request_json(call)))

    @cached_property
    def _sessions(self) -> dict[str, Authorization]:
        return {}

    async def _session_of(self, id: str) -> Authorization:
        """Return the user's session, logging in only if there is none yet.

        The server allows one login per ten seconds, so a second login would fail every reconcile.
        """
        if id not in self._sessions:
            self._sessions[id] = await self._logged_in(id)
        return self._sessions[id]

    async def _logged_in(self, id: str) -> Authorization:
        code = (await self.create_one_time_access_token(id, _LOGIN)).reveal()
        uses_cookie = (await self._dialect()).uses_session_cookie
        operation = "exchange_one_time_access_token"
        if uses_cookie:
            call = Call(operation, "POST", _EXCHANGE, body={"token": code})
        else:
            call = Call(operation, "POST", f"{_EXCHANGE}/{quoted(code)}", shown=f"{_EXCHANGE}/***")

        cookies = (await self.request(call)).cookies
        name = next((name for name in _COOKIES if cookies.get(name)), None)
        if name is None:
            raise InvalidResponse(call.request, "the response contains no session")

        token = SecretText(cookies[name])
        return Authorization("Cookie", token, f"{name}=") if uses_cookie else Authorization.bearer(token)


def _user(id: str) -> str:
    return f"{_USERS}/{quoted(id)}"
