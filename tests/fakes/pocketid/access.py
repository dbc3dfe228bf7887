"""Who sends a request, and what they may do: roles on 2.x, and scopes since 3.0."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from enum import Enum
from typing import TYPE_CHECKING, Any

from .clock import SECOND
from .jose import InvalidToken, verify
from .model import ACCOUNT_SCOPES, ADMIN_ACCESS, ADMIN_SCOPES, BUILT_IN_API, SESSION_SCOPES, User, digest
from .parsing import ApiError
from .versions import V3

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .exchange import Call, Request
    from .fake import Fake

HOLDABLE = {
    "static": ADMIN_SCOPES,
    "client": ADMIN_SCOPES,
    "key": ADMIN_SCOPES | ACCOUNT_SCOPES,
    "session": ADMIN_SCOPES | ACCOUNT_SCOPES | SESSION_SCOPES,
}
"""The scopes that each kind of credential can ever have."""


class Access(Enum):
    """The role that a route requires on 2.x."""

    ANYBODY = "anybody"
    USER = "user"
    SESSION = "session"
    ADMIN = "admin"


@dataclass(frozen=True)
class Principal:
    """A caller. `kind` is `static`, `key`, `session` or `client`, and empty without a valid credential."""

    kind: str = ""
    user: User | None = None
    scopes: frozenset[str] = frozenset()


NOBODY = Principal()


def scopes_of(user: User, kind: str) -> frozenset[str]:
    """All that a user's role allows with this kind of credential."""
    return HOLDABLE[kind] if user.settings["isAdmin"] else HOLDABLE[kind] - ADMIN_SCOPES


# --- authentication


def identify(fake: Fake, request: Request) -> Principal:
    """Find the caller by the first credential that is valid."""
    authenticators = (_by_cookie, _by_key, _by_client_token) if fake.level >= V3 else (_by_key, _by_signed_session)
    return next(filter(None, (authenticate(fake, request) for authenticate in authenticators)), NOBODY)


def _by_key(fake: Fake, request: Request) -> Principal | None:
    value = request.headers.get("x-api-key", "")
    if not value:
        return None
    if value == fake.api_key:
        return _by_static_key(fake)

    hashed = digest(value)
    key = next((item for item in fake.store.keys.values() if item.digest == hashed), None)
    if key is None or _expired(fake, key.expires) or key.owner not in fake.store.users:
        return None

    user = fake.store.users[key.owner]
    allowed = scopes_of(user, "key")
    return Principal("key", user, allowed if key.scopes is None else allowed & frozenset(key.scopes))


def _expired(fake: Fake, moment: str) -> bool:
    return datetime.fromisoformat(moment).timestamp() * SECOND <= fake.clock.now()


def _by_static_key(fake: Fake) -> Principal | None:
    if fake.refuse_first:
        fake.refuse_first -= 1
        return None
    return Principal("static", fake.static_owner() if fake.level < V3 else None, ADMIN_SCOPES)


def _by_signed_session(fake: Fake, request: Request) -> Principal | None:
    cookie = request.cookies.get("__Host-access_token") or request.cookies.get("access_token", "")
    claims = _claims(fake, request.bearer or cookie)
    user = fake.store.users.get(claims.get("sub", ""))
    if user is None or claims.get("type") != "session":
        return None
    return Principal("session", user, scopes_of(user, "session"))


def _by_cookie(fake: Fake, request: Request) -> Principal | None:
    id, end = fake.store.sessions.get(digest(request.cookies.get(fake.session_cookie, "")), ("", 0))
    user = fake.store.users.get(id)
    if user is None or end <= fake.clock.now():
        return None
    return Principal("session", user, scopes_of(user, "session"))


def _by_client_token(fake: Fake, request: Request) -> Principal | None:
    claims = _claims(fake, request.bearer)
    client = fake.store.clients.get(claims.get("sub", "").removeprefix("client-"))
    if client is None or client.settings["disabled"] or fake.built_in_api.resource not in claims["aud"]:
        return None
    return Principal("client", None, ADMIN_SCOPES & frozenset(claims["scp"]))


def _claims(fake: Fake, token: str) -> dict[str, Any]:
    """The claims of a token that this server signed and that is still valid; otherwise none."""
    try:
        claims = verify(token, [fake.key.jwk])
    except InvalidToken:
        return {}
    return claims if claims["exp"] * SECOND > fake.clock.now() else {}


# --- authorization


def admit_role(caller: Principal, access: Access) -> None:
    """Refuse a request as 2.x does."""
    if access is Access.ANYBODY:
        return
    _require_active(caller)
    assert caller.user is not None

    if access is Access.SESSION and caller.kind != "session":
        raise ApiError(403, "api_key_auth_not_allowed")
    if access is Access.ADMIN and not caller.user.settings["isAdmin"]:
        raise ApiError(403, "forbidden")


def admit_scopes(caller: Principal, scopes: tuple[str, ...] | None) -> None:
    """Refuse a request as 3.x does. `scopes` is None for a public route."""
    if scopes is None:
        return
    _require_active(caller)

    if not HOLDABLE[caller.kind].issuperset(scopes):
        raise ApiError(403, "client_token_auth_not_allowed" if caller.kind == "client" else "api_key_auth_not_allowed")
    for scope in scopes:
        _require(caller, scope)


def _require_active(caller: Principal) -> None:
    if not caller.kind:
        raise ApiError(401, "not_signed_in")
    if caller.user is not None and caller.user.settings["disabled"]:
        raise ApiError(403, "user_disabled")


def _require(caller: Principal, scope: str) -> None:
    if scope not in caller.scopes:
        raise ApiError(403, "forbidden", required_scope=scope)


def require_sudo(call: Call) -> None:
    """A session must confirm with a passkey, which the fake's sessions cannot. Other callers are not asked."""
    if call.caller.kind == "session":
        raise ApiError(403, "sudo_required")


def require_admin_access(call: Call) -> None:
    """Guard a change that could give someone an administrator's rights."""
    if call.fake.level >= V3:
        _require(call.caller, ADMIN_ACCESS)
        require_sudo(call)


def guard_clients(call: Call, ids: Iterable[str]) -> None:
    """Guard a change to clients that may call the built-in API."""
    for id in ids:
        by_document = call.fake.built_in_api.cimd and call.store.clients[id].type == "cimd"
        if by_document or (BUILT_IN_API, id) in call.store.grants:
            require_admin_access(call)


def guard_new_members(call: Call, groups: set[str], users: set[str]) -> None:
    """Since 3.5, guard the addition of an administrator to a group of such a client."""
    if call.fake.level >= (3, 5) and any(call.store.users[id].settings["isAdmin"] for id in users):
        guard_clients(call, [client.id for client in call.store.clients.values() if client.groups & groups])
