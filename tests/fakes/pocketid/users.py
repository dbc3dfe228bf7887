"""Handlers for users, login codes and API keys."""

from __future__ import annotations

import re
import secrets
import unicodedata
from datetime import datetime
from typing import Any

from .access import guard_new_members, require_admin_access, require_sudo, scopes_of
from .clock import SECOND
from .exchange import NO_CONTENT, Call, Response, json_response
from .groups import validate_claims
from .listing import bytewise, page
from .model import ADMIN_ACCESS, STATIC_OWNER, ApiKey, User, digest, new_id
from .parsing import ApiError, FieldErrors, JsonFields, as_fields, check_length, claims_in, missing, refused, unreadable
from .secrets import ALPHABET
from .serializers import claims
from .updates import parse_update
from .versions import V3

_NAME = re.compile(r"[A-Za-z0-9]([A-Za-z0-9_.@-]*[A-Za-z0-9])?")
_EMAIL = re.compile(r"[^@\s]+@[^@\s]+")
_UUID = re.compile(r"[0-9A-Fa-f]{8}(-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}")
_DURATION = re.compile(r"([+-]?)((?:\d+(?:\.\d*)?(?:ns|us|ms|s|m|h))+)")
_PIECE = re.compile(r"(\d+(?:\.\d*)?)(ns|us|ms|s|m|h)")
_UNITS = {"ns": 1e-9, "us": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
SHORT_LIFE, LONGEST = 900.0, 744 * 3600.0
SESSION = 3600
MOST_KEYS = 100
LOCALES = (
    "ar", "ca", "cs", "da", "de", "en", "es", "et", "fi", "fr", "hr", "hu", "it", "ja", "ko", "lv", "nb", "nl", "pl",
    "pt", "pt-BR", "ru", "sl", "sv", "tr", "uk", "vi", "zh-CN", "zh-TW",
)  # fmt: skip


def from_path(call: Call) -> User:
    """The user that the path names."""
    user = call.store.users.get(call.params["id"])
    if user is None:
        raise ApiError(404, "user_not_found")
    return user


def parse_write(call: Call, body: JsonFields, errors: FieldErrors) -> dict[str, Any]:
    """Parse the settings of a write. Omitted fields are reset."""
    settings: dict[str, Any] = {
        name: unicodedata.normalize("NFC", body.text(name) or "")
        for name in ("username", "firstName", "lastName", "displayName")
    } | {name: body.flag(name) for name in ("isAdmin", "disabled", "emailVerified")}
    settings |= {"email": body.text("email"), "locale": body.text("locale")}
    name, email = settings["username"], settings["email"]
    check_length(errors, "username", name, (1, 50))
    if name and len(name) <= 50 and not _NAME.fullmatch(name):
        errors.add("username", "invalid_format")
    if call.fake.level < V3 and _lacks_required_email(call, settings):
        errors.add("email", "required")
    if email is not None and not _EMAIL.fullmatch(email):
        errors.add("email", "invalid_format")
    if call.fake.level >= (3, 3) and settings["locale"] not in (None, *LOCALES):
        errors.add("locale", "oneof")
    if call.fake.level >= V3:
        for field, longest in (("firstName", 50), ("lastName", 50), ("displayName", 100)):
            check_length(errors, field, settings[field] or "-", (0, longest))
    return settings


def _lacks_required_email(call: Call, settings: dict[str, Any]) -> bool:
    return settings["email"] is None and call.fake.config["requireUserEmail"] == "true"


def _guard_administrator(call: Call, *versions: dict[str, Any]) -> None:
    """Guard a change to a user who is or becomes an administrator."""
    if any(settings["isAdmin"] for settings in versions):
        require_admin_access(call)


def check_unique(call: Call, settings: dict[str, Any], but: str = "") -> None:
    """A username is unique whatever its letter case. So is an email since 3.0."""
    spellings = {"username": str.lower, "email": str.lower if call.fake.level >= V3 else str}
    for name, spelled in spellings.items():
        others = (user.settings[name] for user in call.store.users.values() if user.id != but)
        if settings[name] and spelled(settings[name]) in map(spelled, filter(None, others)):
            raise ApiError(409, "already_in_use", property=name)


def list_all(call: Call) -> Response:
    named = ("username", "email", "firstName", "lastName", "displayName")
    columns = {name: (lambda user, name=name: bytewise(user.settings[name])) for name in named}
    rows = list(call.store.users.values())
    return json_response(
        page(
            call,
            rows,
            lambda user: [user.settings[name] or "" for name in named],
            columns,
            call.fake.serialize.user,
        )
    )


def create(call: Call) -> Response:
    body, errors = as_fields(call.json()), FieldErrors()
    id = body.text("id") or ""
    settings = parse_write(call, body, errors)
    if id and not _UUID.fullmatch(id):
        errors.add("id", "uuid")
    groups = body.texts("userGroupIds") or []
    errors.raise_if_any()
    _guard_administrator(call, settings)
    if _lacks_required_email(call, settings):
        raise refused(("email", "required"))
    check_unique(call, settings)
    if id in call.store.users:
        raise ApiError(500, "internal_error")
    user = User(id or new_id(), settings)
    call.store.users[user.id] = user
    _join(call, user, groups)
    return json_response(call.fake.serialize.user(user), 201)


def _join(call: Call, user: User, groups: list[str]) -> None:
    for group in call.store.groups.values():
        (group.users.add if group.id in groups else group.users.discard)(user.id)


def read(call: Call) -> Response:
    return json_response(call.fake.serialize.user(from_path(call)))


def read_me(call: Call) -> Response:
    assert call.user is not None
    return json_response(call.fake.serialize.user(call.user))


def update(call: Call) -> Response:
    settings = parse_update(call, lambda: dict(from_path(call).settings), parse_write)
    user = from_path(call)
    _guard_administrator(call, user.settings, settings)
    if user.settings["email"] is not None and _lacks_required_email(call, settings):
        raise refused(("email", "required"))

    if call.fake.directory_manages(user):  # the server accepts the request, and ignores everything but the locale
        settings = user.settings | {"locale": settings["locale"]}
    check_unique(call, settings, but=user.id)
    user.settings = settings

    if call.fake.level >= (3, 3) and settings["disabled"]:
        call.store.end_sessions(user.id)
        issued = call.fake.issued
        issued.refresh = {key: code for key, code in issued.refresh.items() if code.user != user.id}
    return json_response(call.fake.serialize.user(user))


def delete(call: Call) -> Response:
    user = from_path(call)
    _guard_administrator(call, user.settings)
    if call.fake.directory_manages(user) and not user.settings["disabled"]:
        raise ApiError(403, "ldap_user_update")
    call.store.delete_user(user.id)
    return NO_CONTENT


def set_groups(call: Call) -> Response:
    ids = as_fields(call.json()).texts("userGroupIds")
    if ids is None:
        raise refused(("userGroupIds", "required"))
    user = from_path(call)
    guard_new_members(call, set(ids) - {group.id for group in call.store.groups_of(user.id)}, {user.id})
    _join(call, user, ids)
    return json_response(call.fake.serialize.user(user, moment=call.fake.clock.fresh(call.now)))


def set_claims(call: Call) -> Response:
    pairs = claims_in(call.json())
    user = from_path(call)
    validate_claims(call, pairs)
    user.claims = pairs
    return json_response(claims(pairs))


# --- logging in


def create_login_code(call: Call) -> Response:
    life = _ttl_seconds(as_fields(call.json()))
    if not 1.0 < life <= LONGEST:
        raise refused(("ttl", "ttl"))
    user = from_path(call)
    _guard_administrator(call, user.settings)
    code = "".join(secrets.choice(ALPHABET) for _ in range(12 if life > SHORT_LIFE else 6))
    call.store.login_codes[digest(code)] = (user.id, call.now + int(life * SECOND))
    return json_response({"token": code}, 201)


def _ttl_seconds(body: JsonFields) -> float:
    """Seconds: a number, or a duration as Go writes it; left out or 0 is a quarter of an hour."""
    if not body.has("ttl"):
        return SHORT_LIFE
    value = body.get("ttl")
    if isinstance(value, (int, float)) and not isinstance(value, bool):
        return float(value) or SHORT_LIFE
    parts = _DURATION.fullmatch(value) if isinstance(value, str) else None
    if parts is None:
        raise unreadable()
    seconds = sum(float(number) * _UNITS[unit] for number, unit in _PIECE.findall(parts[2]))
    return (-seconds if parts[1] == "-" else seconds) or SHORT_LIFE


def exchange_login_code(call: Call) -> Response:
    """Exchange a single-use code for a session."""
    if not call.fake.limiter.login():
        raise ApiError(429, "rate_limited")
    code = call.params.get("token") or as_fields(call.json()).text("token") or ""
    id, end = call.store.login_codes.get(digest(code), ("", 0))
    user = call.store.users.get(id)
    if user is None or end <= call.now:
        raise ApiError(401, "token_invalid_or_expired")
    if user.settings["disabled"]:
        raise ApiError(403, "user_disabled")
    del call.store.login_codes[digest(code)]
    return _session_response(call, user)


def log_out(call: Call) -> Response:
    """End the session. 2.x only clears the cookie, so its token stays valid."""
    name = call.fake.session_cookie
    call.store.sessions.pop(digest(call.request.cookies.get(name, "")), None)
    return Response(204, None, {"Set-Cookie": f"{name}=; Path=/; Max-Age=0; HttpOnly; Secure; SameSite=Lax"})


def _has_human_user(call: Call) -> bool:
    return any(id != STATIC_OWNER for id in call.store.users)


def check_setup(call: Call) -> Response:
    if _has_human_user(call):
        raise ApiError(404, "setup_not_available")
    return NO_CONTENT


def set_up(call: Call) -> Response:
    """The first human user becomes the administrator."""
    if _has_human_user(call):
        raise ApiError(409, "setup_already_completed")
    body, errors = as_fields(call.json()), FieldErrors()
    settings = parse_write(call, body, errors)
    errors.raise_if_any()
    shown_name = " ".join(filter(None, (settings["firstName"], settings["lastName"])))
    user = User(new_id(), settings | {"isAdmin": True, "displayName": settings["displayName"] or shown_name})
    call.store.users[user.id] = user
    return _session_response(call, user)


def _session_response(call: Call, user: User) -> Response:
    token = call.fake.session_token(user)
    cookie = f"{call.fake.session_cookie}={token}; Path=/; Max-Age={SESSION}; HttpOnly; Secure; SameSite=Lax"
    response = json_response(call.fake.serialize.user(user, groups=False))
    return Response(200, response.body, {**response.headers, "Set-Cookie": cookie})


# --- API keys


def list_keys(call: Call) -> Response:
    assert call.user is not None
    rows = [key for key in call.store.keys.values() if key.owner == call.user.id]
    columns = {"name": lambda key: bytewise(key.name), "createdAt": lambda key: key.created}
    return json_response(page(call, rows, lambda key: [key.name], columns, call.fake.serialize.key))


def create_key(call: Call) -> Response:
    body, errors = as_fields(call.json()), FieldErrors()
    name, expires = body.text("name") or "", body.text("expiresAt")
    check_length(errors, "name", name, (3, 50))
    try:
        moment = datetime.fromisoformat(expires) if expires else None
    except ValueError:
        raise unreadable() from None
    if moment is None:
        errors.add("expiresAt", "required")
    scopes = body.texts("scopes") if call.fake.level >= V3 else None
    if call.fake.level >= V3 and not scopes:
        errors.add("scopes", "required" if scopes is None else "too_short")
    errors.raise_if_any()
    if moment is not None and moment.timestamp() * SECOND <= call.now:
        raise refused(("expiresAt", "invalid_value"))
    assert call.user is not None
    assert expires is not None
    if scopes:
        _check_new_key(call, call.user, scopes)

    mark = "pid_ak_" if call.fake.level >= (3, 3) else ""
    token = mark + "".join(secrets.choice(ALPHABET) for _ in range(32))
    key = ApiKey(call.user.id, digest(token), name, body.text("description"), expires, call.now)
    key.scopes = sorted(set(scopes)) if scopes else None
    call.store.keys[key.id] = key
    return json_response({"apiKey": call.fake.serialize.key(key), "token": token}, 201)


def _check_new_key(call: Call, owner: User, scopes: list[str]) -> None:
    """The rules of 3.x: the owner must hold each scope, and have room for another key."""
    _check_scopes(call, owner, scopes)
    if call.fake.level >= (3, 4) and sum(key.owner == owner.id for key in call.store.keys.values()) >= MOST_KEYS:
        raise refused()


def _check_scopes(call: Call, owner: User, scopes: list[str]) -> None:
    if not scopes_of(owner, "key").issuperset(scopes):
        field = {"field": "scopes", "code": "invalid_value", "message": "contains a scope that cannot be granted"}
        raise ApiError(400, "invalid_api_key_scope", fields=[field])
    if ADMIN_ACCESS in scopes:
        require_sudo(call)


def _own_key(call: Call) -> ApiKey:
    key = call.store.keys.get(call.params["id"])
    if key is None or call.user is None or key.owner != call.user.id:
        raise ApiError(404, "api_key_not_found") if call.fake.level >= V3 else missing("API key")
    return key


def update_key(call: Call) -> Response:
    """Change a key's scopes, which is all that Moorage patches."""
    key = _own_key(call)
    scopes = as_fields(call.json()).texts("scopes")
    if not scopes:
        raise refused(("scopes", "required"))

    _check_scopes(call, call.store.users[key.owner], scopes)
    key.scopes = sorted(set(scopes))
    return json_response(call.fake.serialize.key(key))


def delete_key(call: Call) -> Response:
    del call.store.keys[_own_key(call).id]
    return NO_CONTENT
