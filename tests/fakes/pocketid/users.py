"""Handlers for users, login codes and API keys."""

from __future__ import annotations

import re
import secrets
import unicodedata
from datetime import datetime
from typing import Any

from .clock import SECOND
from .exchange import NO_CONTENT, Call, Response, json_response
from .groups import validate_claims
from .listing import bytewise, page
from .model import STATIC_OWNER, ApiKey, User, digest, new_id
from .parsing import ApiError, FieldErrors, JsonFields, as_fields, check_length, claims_in, missing, refused, unreadable
from .secrets import ALPHABET
from .serializers import claims

_NAME = re.compile(r"[A-Za-z0-9]([A-Za-z0-9_.@-]*[A-Za-z0-9])?")
_EMAIL = re.compile(r"[^@\s]+@[^@\s]+")
_UUID = re.compile(r"[0-9A-Fa-f]{8}(-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}")
_DURATION = re.compile(r"([+-]?)((?:\d+(?:\.\d*)?(?:ns|us|ms|s|m|h))+)")
_PIECE = re.compile(r"(\d+(?:\.\d*)?)(ns|us|ms|s|m|h)")
_UNITS = {"ns": 1e-9, "us": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
SHORT_LIFE, LONGEST = 900.0, 744 * 3600.0
SESSION = 3600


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
    if email is None and call.fake.config["requireUserEmail"] == "true":
        errors.add("email", "required")
    if email is not None and not _EMAIL.fullmatch(email):
        errors.add("email", "invalid_format")
    return settings


def check_unique(call: Call, settings: dict[str, Any], but: str = "") -> None:
    """Username, whatever its letter case, and email are unique."""
    for name in ("username", "email"):
        taken = {
            str(user.settings[name]).lower()
            for user in call.store.users.values()
            if user.id != but and user.settings[name]
        }
        if str(settings[name] or "").lower() in taken:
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


def replace(call: Call) -> Response:
    body, errors = as_fields(call.json()), FieldErrors()
    settings = parse_write(call, body, errors)
    errors.raise_if_any()
    user = from_path(call)
    if call.fake.directory_manages(user):  # the server accepts the request, and ignores everything but the locale
        settings = user.settings | {"locale": settings["locale"]}
    check_unique(call, settings, but=user.id)
    user.settings = settings
    return json_response(call.fake.serialize.user(user))


def delete(call: Call) -> Response:
    user = from_path(call)
    if call.fake.directory_manages(user) and not user.settings["disabled"]:
        raise ApiError(403, "ldap_user_update")
    call.store.delete_user(user.id)
    return NO_CONTENT


def set_groups(call: Call) -> Response:
    ids = as_fields(call.json()).texts("userGroupIds")
    if ids is None:
        raise refused(("userGroupIds", "required"))
    user = from_path(call)
    _join(call, user, ids)
    return json_response(call.fake.serialize.user(user, moment=call.fake.clock.fresh(call.now)))


def set_claims(call: Call) -> Response:
    pairs = claims_in(call.json())
    user = from_path(call)
    validate_claims(pairs)
    user.claims = pairs
    return json_response(claims(pairs))


# --- logging in


def create_login_code(call: Call) -> Response:
    life = _ttl_seconds(as_fields(call.json()))
    if not 1.0 < life <= LONGEST:
        raise refused(("ttl", "ttl"))
    user = from_path(call)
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
    id, end = call.store.login_codes.get(digest(call.params["token"]), ("", 0))
    user = call.store.users.get(id)
    if user is None or end <= call.now:
        raise ApiError(401, "token_invalid_or_expired")
    if user.settings["disabled"]:
        raise ApiError(403, "user_disabled")
    del call.store.login_codes[digest(call.params["token"])]
    return _session_response(call, user)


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
    cookie = f"access_token={token}; Path=/; Max-Age={SESSION}; HttpOnly; Secure; SameSite=Lax"
    response = json_response(call.fake.serialize.user(user, groups=False))
    return Response(200, response.body, {**response.headers, "Set-Cookie": cookie})


# --- API keys


def _serialized_key(call: Call, key: ApiKey) -> dict[str, Any]:
    return {
        "id": key.id, "name": key.name, "description": key.description, "expiresAt": key.expires, "lastUsedAt": None,
        "createdAt": call.fake.clock.fresh(key.created), "expirationEmailSent": False,
    }  # fmt: skip


def list_keys(call: Call) -> Response:
    assert call.user is not None
    rows = [key for key in call.store.keys.values() if key.owner == call.user.id]
    columns = {"name": lambda key: bytewise(key.name), "createdAt": lambda key: key.created}
    return json_response(page(call, rows, lambda key: [key.name], columns, lambda key: _serialized_key(call, key)))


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
    errors.raise_if_any()
    if moment is not None and moment.timestamp() * SECOND <= call.now:
        raise refused(("expiresAt", "invalid_value"))
    assert call.user is not None
    assert expires is not None
    token = "".join(secrets.choice(ALPHABET) for _ in range(32))
    key = ApiKey(call.user.id, digest(token), name, body.text("description"), expires, call.now)
    call.store.keys[key.id] = key
    return json_response({"apiKey": _serialized_key(call, key), "token": token}, 201)


def delete_key(call: Call) -> Response:
    key = call.store.keys.get(call.params["id"])
    if key is None or call.user is None or key.owner != call.user.id:
        raise missing("API key")
    del call.store.keys[key.id]
    return NO_CONTENT
