"""Handlers for APIs, permissions and client grants. Responses list what was applied, which may be less than sent."""

from __future__ import annotations

import re
import unicodedata
from typing import Any

from .exchange import NO_CONTENT, Call, Response, json_response
from .listing import bytewise, page
from .model import Api, Client, Grant, Permission
from .parsing import ApiError, FieldErrors, JsonFields, as_fields, check_length, get_or_404, refused

NOUN = "API"
RESERVED = frozenset({"openid", "profile", "email", "email_verified", "groups", "offline_access"})
_KEY = re.compile(r"[!-~]+")
_RESOURCE = re.compile(r"[A-Za-z][A-Za-z0-9+.-]*:[^\s#]+")


def from_path(call: Call) -> Api:
    api: Api = get_or_404(call.store.apis, call.params["id"], NOUN)
    return api


def client_of(call: Call) -> Client:
    client: Client = get_or_404(call.store.clients, call.params["cid"], "OIDC client")
    return client


def list_all(call: Call) -> Response:
    columns = {
        "name": lambda api: bytewise(api.name),
        "resource": lambda api: bytewise(api.resource),
        "createdAt": lambda api: api.created,
    }
    rows = list(call.store.apis.values())
    return json_response(page(call, rows, lambda api: [api.name, api.resource], columns, call.fake.serialize.api))


def create(call: Call) -> Response:
    body, errors = as_fields(call.json()), FieldErrors()
    name, resource = body.text("name") or "", body.text("resource") or ""
    check_length(errors, "name", name, (1, 50))
    check_length(errors, "resource", resource, (1, 350))
    errors.raise_if_any()
    resource = resource.rstrip("/")
    if resource == call.fake.app_url:
        raise refused(("resource", "reserved"))
    if not _RESOURCE.fullmatch(resource) or resource.split(":")[0].lower() in ("javascript", "data"):
        raise refused(("resource", "invalid_format"))
    if any(api.resource == resource for api in call.store.apis.values()):
        raise ApiError(409, "already_in_use", property="resource")
    api = Api(unicodedata.normalize("NFC", name), resource, call.now)
    call.store.apis[api.id] = api
    return json_response(call.fake.serialize.api(api, fresh=True), 201)


def read(call: Call) -> Response:
    return json_response(call.fake.serialize.api(from_path(call)))


def replace(call: Call) -> Response:
    body, errors = as_fields(call.json()), FieldErrors()
    name = body.text("name") or ""
    check_length(errors, "name", name, (1, 50))
    errors.raise_if_any()
    api = from_path(call)
    api.name = unicodedata.normalize("NFC", name)
    return json_response(call.fake.serialize.api(api))


def delete(call: Call) -> Response:
    call.store.delete_api(from_path(call).id)
    return NO_CONTENT


# --- permissions


def set_permissions(call: Call) -> Response:
    """Permissions keep their IDs by key. Removing one removes its grants, and new ones are unordered."""
    requested = as_fields(call.json()).objects("permissions") or []
    rows = [tuple(item.text(name) or "" for name in ("key", "name", "description")) for item in requested]
    _validate_permissions(rows)
    api = from_path(call)
    existing = {item.key: item for item in api.permissions}
    kept = []
    for key, name, description in rows:
        item = existing.get(key) or Permission(key, name, description)
        item.name, item.description = name, description
        kept.append(item)
    api.permissions = [item for item in kept if item.key in existing] + call.fake.serialize.shuffled(
        item for item in kept if item.key not in existing
    )
    known = {item.id for item in kept}
    for (id, _), grant in call.store.grants.items():
        if id == api.id:
            grant.narrow(known)
    _drop_empty(call)
    return json_response(call.fake.serialize.api(api))


def _validate_permissions(rows: list[tuple[str, ...]]) -> None:
    """Validate all lengths first, then keys. Length errors omit the entry's index."""
    errors = FieldErrors()
    for key, name, description in rows:
        check_length(errors, "key", key, (1, 128))
        check_length(errors, "name", name, (1, 50))
        check_length(errors, "description", description or "-", (0, 200))
    errors.raise_if_any()
    seen: set[str] = set()
    for index, (key, *_) in enumerate(rows):
        code = (
            "reserved" if key.lower() in RESERVED else "duplicate" if key in seen
            else "invalid_format" if not _KEY.fullmatch(key) or set('"\\') & set(key) else ""
        )  # fmt: skip
        if code:
            raise refused((f"permissions[{index}].key", code))
        seen.add(key)


def set_cimd_access(call: Call) -> Response:
    body = as_fields(call.json())
    enabled, ids = body.flag("enabled"), body.texts("permissionIds") or []
    api = from_path(call)
    api.cimd = enabled
    for item in api.permissions:
        item.cimd = item.id in ids
    return json_response(call.fake.serialize.api(api))


# --- grants


def list_clients(call: Call) -> Response:
    api = from_path(call)
    rows = [(call.store.clients[id], grant) for (key, id), grant in call.store.grants.items() if key == api.id]

    def shown(row: tuple[Client, Grant]) -> dict[str, Any]:
        client, grant = row
        meta = call.fake.serialize.meta(client)
        named = {name: meta[name] for name in ("id", "name", "clientType")}
        logos = {name: meta[name] for name in ("hasLogo", "hasDarkLogo")}
        inside = named | {"isPublic": client.public} | logos
        return {"client": inside} | call.fake.serialize.access(grant) | call.fake.serialize.cimd_access(api, client)

    columns = {"name": lambda row: bytewise(row[0].settings["name"]), "createdAt": lambda row: row[0].created}
    return json_response(page(call, rows, lambda row: [row[0].settings["name"]], columns, shown))


def list_grants(call: Call) -> Response:
    client = client_of(call)
    rows = []
    for api in sorted(call.store.apis.values(), key=lambda api: bytewise(api.name)):
        grant = call.store.grants.get((api.id, client.id))
        switch = call.fake.serialize.cimd_access(api, client)
        if grant is not None or switch["cimdGrantedAccess"]:
            rows.append({"api": call.fake.serialize.api(api)} | call.fake.serialize.access(grant or Grant()) | switch)
    return json_response(rows)


def set_grant(call: Call) -> Response:
    """Permissions imply access. Unknown permissions are dropped, as is client access for a public client."""
    requested = _parse_request(as_fields(call.json()))
    api, client = from_path(call), client_of(call)
    known = {item.id for item in api.permissions}
    requested.user_permissions &= known
    requested.client_permissions &= known
    if client.public:
        requested.client, requested.client_permissions = False, set()
    requested.user = requested.user or bool(requested.user_permissions)
    requested.client = requested.client or bool(requested.client_permissions)
    call.store.grants[api.id, client.id] = requested
    _drop_empty(call)
    return json_response(call.fake.serialize.access(requested))


def _parse_request(body: JsonFields) -> Grant:
    user, client = body.flag("userDelegatedAccess"), body.flag("clientAccess")
    lists = {name: body.texts(name) or [] for name in ("userDelegatedPermissionIds", "clientPermissionIds")}
    errors = FieldErrors()
    for name, ids in lists.items():
        for index, id in enumerate(ids):
            if not id:
                errors.add(f"{name}[{index}]", "required")
    errors.raise_if_any()
    return Grant(user, client, set(lists["userDelegatedPermissionIds"]), set(lists["clientPermissionIds"]))


def remove_grant(call: Call) -> Response:
    api, client = from_path(call), client_of(call)
    call.store.grants.pop((api.id, client.id), None)
    return NO_CONTENT


def _drop_empty(call: Call) -> None:
    call.store.grants = {pair: grant for pair, grant in call.store.grants.items() if not grant.empty}
