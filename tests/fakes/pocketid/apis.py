"""Handlers for APIs, permissions and client grants. Before 3.2, a grant may be less than what was sent."""

from __future__ import annotations

import re
import unicodedata
from typing import Any

from .access import require_admin_access
from .exchange import NO_CONTENT, Call, Response, json_response
from .listing import bytewise, page
from .model import ADMIN_SCOPES, BUILT_IN_API, Api, Client, Grant, Permission
from .parsing import ApiError, FieldErrors, JsonFields, as_fields, check_length, check_signing_alg, get_or_404, refused
from .updates import parse_update
from .versions import V3

NOUN = "API"
RESERVED = frozenset({"openid", "profile", "email", "email_verified", "groups", "offline_access"})
MOST_PERMISSIONS = 1000
_KEY = re.compile(r"[!-~]+")
_RESOURCE = re.compile(r"[A-Za-z][A-Za-z0-9+.-]*:[^\s#]+")


def from_path(call: Call) -> Api:
    api: Api = get_or_404(call.fake.apis, call.params["id"], NOUN)
    return api


def _custom(call: Call) -> Api:
    """The API that the path names, unless it is the built-in one."""
    api = from_path(call)
    if api.id == BUILT_IN_API:
        raise ApiError(403, "built_in_api_read_only")
    return api


def _to_grant(call: Call) -> Api:
    """The API that the path names, if the caller may change who has access to it."""
    api = from_path(call)
    if api.id == BUILT_IN_API:
        require_admin_access(call)
    return api


def client_of(call: Call) -> Client:
    client: Client = get_or_404(call.store.clients, call.params["cid"], call.fake.client_noun)
    return client


def list_all(call: Call) -> Response:
    columns = {
        "name": lambda api: bytewise(api.name),
        "resource": lambda api: bytewise(api.resource),
        "createdAt": lambda api: api.created,
    }
    rows = list(call.fake.apis.values())
    return json_response(page(call, rows, lambda api: [api.name, api.resource], columns, call.fake.serialize.api))


def create(call: Call) -> Response:
    body, errors = as_fields(call.json()), FieldErrors()
    name, resource = body.text("name") or "", body.text("resource") or ""
    check_length(errors, "name", name, (1, 50))
    check_length(errors, "resource", resource, (1, 350))
    errors.raise_if_any()
    api = Api(unicodedata.normalize("NFC", name), _free_resource(call, resource), call.now)
    call.store.apis[api.id] = api
    return json_response(call.fake.serialize.api(api, fresh=True), 201)


def _free_resource(call: Call, resource: str) -> str:
    """The resource as it is stored, if an API may take it."""
    resource, app = resource.rstrip("/"), call.fake.app_url
    reserved = (app, f"{app}/api", f"{app}/api/admin/mcp") if call.fake.level >= V3 else (app,)
    if resource.lower() in reserved:
        raise refused(("resource", "reserved"))
    if not _RESOURCE.fullmatch(resource) or resource.split(":")[0].lower() in ("javascript", "data"):
        raise refused(("resource", "invalid_format"))
    if call.fake.level >= (3, 3) and any(id.rstrip("/") == resource for id in call.store.clients):
        raise refused(("resource", "clientID"))
    if any(api.resource == resource for api in call.store.apis.values()):
        raise ApiError(409, "already_in_use", property="resource")
    return resource


def read(call: Call) -> Response:
    return json_response(call.fake.serialize.api(from_path(call)))


def _parse_update(call: Call, body: JsonFields, errors: FieldErrors) -> dict[str, Any]:
    """The fields of the row that this version updates."""
    fields: dict[str, Any] = {"name": unicodedata.normalize("NFC", body.text("name") or "")}
    check_length(errors, "name", body.text("name") or "", (1, 50))
    if call.fake.level >= V3:
        fields["signing_alg"] = body.text("accessTokenSigningAlg") or ""
        check_signing_alg(errors, "accessTokenSigningAlg", fields["signing_alg"])
    if call.fake.level >= (3, 3):
        fields["resource"] = (body.text("resource") or "").rstrip("/")
        check_length(errors, "resource", fields["resource"], (1, 350))
    if call.fake.level >= (3, 6):
        fields["client"] = body.text("clientId")
    return fields


def update(call: Call) -> Response:
    fields = parse_update(call, lambda: call.fake.serialize.api(_custom(call)), _parse_update)
    api = _custom(call)
    if fields.get("resource", api.resource) != api.resource:
        _free_resource(call, fields["resource"])
    if fields.get("client") is not None and get_or_404(call.store.clients, fields["client"], "Client").public:
        raise refused(("clientId", "public_client"))

    for name, value in fields.items():
        setattr(api, name, value)
    return json_response(call.fake.serialize.api(api))


def delete(call: Call) -> Response:
    call.store.delete_api(_custom(call).id)
    return NO_CONTENT


# --- permissions


def set_permissions(call: Call) -> Response:
    """Permissions keep their IDs by key. Removing one removes its grants, and new ones are unordered."""
    requested = as_fields(call.json()).objects("permissions") or []
    rows = [tuple(item.text(name) or "" for name in ("key", "name", "description", "icon")) for item in requested]
    _validate_permissions(call, rows)
    api = _custom(call)
    existing = {item.key: item for item in api.permissions}
    kept = []
    for key, name, description, icon in rows:
        item = existing.get(key) or Permission(key, name, description)
        item.name, item.description = name, description
        item.icon = icon if call.fake.level >= V3 else ""
        kept.append(item)
    api.permissions = [item for item in kept if item.key in existing] + call.fake.serialize.shuffled(
        item for item in kept if item.key not in existing
    )
    known = {item.id for item in kept}
    for (id, _), grant in call.store.grants.items():
        if id == api.id:
            grant.narrow(known)
    call.store.drop_empty_grants()
    return json_response(call.fake.serialize.api(api))


def _is_reserved(call: Call, key: str) -> bool:
    names = RESERVED | {"client_groups"} if call.fake.level >= (3, 1) else RESERVED
    return key.lower() in names or any(scope["key"] == key for scope in call.store.custom_scopes.values())


def _validate_permissions(call: Call, rows: list[tuple[str, ...]]) -> None:
    """Validate all lengths first, then keys. Length errors omit the entry's index."""
    errors = FieldErrors()
    for key, name, description, icon in rows:
        check_length(errors, "key", key, (1, 128))
        check_length(errors, "name", name, (1, 50))
        check_length(errors, "description", description or "-", (0, 200))
        if call.fake.level >= V3:
            check_length(errors, "icon", icon or "-", (0, 64))
    if call.fake.level >= (3, 4) and len(rows) > MOST_PERMISSIONS:
        errors.add("permissions", "too_long")
    errors.raise_if_any()
    seen: set[str] = set()
    for index, (key, *_) in enumerate(rows):
        code = (
            "reserved" if _is_reserved(call, key) else "duplicate" if key in seen
            else "invalid_format" if not _KEY.fullmatch(key) or set('"\\') & set(key) else ""
        )  # fmt: skip
        if code:
            raise refused((f"permissions[{index}].key", code))
        seen.add(key)


def set_cimd_access(call: Call) -> Response:
    body = as_fields(call.json())
    enabled, ids = body.flag("enabled"), body.texts("permissionIds") or []
    api = _to_grant(call)
    if call.fake.level >= (3, 2):
        _check_known(api, "permissionIds", set(ids))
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
    for api in sorted(call.fake.apis.values(), key=lambda api: bytewise(api.name)):
        grant = call.store.grants.get((api.id, client.id))
        switch = call.fake.serialize.cimd_access(api, client)
        if grant is not None or switch["cimdGrantedAccess"]:
            rows.append({"api": call.fake.serialize.api(api)} | call.fake.serialize.access(grant or Grant()) | switch)
    return json_response(rows)


def set_grant(call: Call) -> Response:
    """Permissions imply access. Before 3.2, unknown ones are dropped, as is client access for a public client."""
    requested = _parse_request(as_fields(call.json()))
    api, client = _to_grant(call), client_of(call)
    if call.fake.level >= (3, 2):
        _check_grant(api, client, requested)

    known = {item.id for item in api.permissions}
    requested.user_permissions &= known
    requested.client_permissions &= known
    if client.public:
        requested.client, requested.client_permissions = False, set()
    requested.user = requested.user or bool(requested.user_permissions)
    requested.client = requested.client or bool(requested.client_permissions)
    call.store.grants[api.id, client.id] = requested
    call.store.drop_empty_grants()
    return json_response(call.fake.serialize.access(requested))


def _check_known(api: Api, field: str, ids: set[str]) -> None:
    if not ids <= {item.id for item in api.permissions}:
        raise refused((field, "unknown"))


def _check_grant(api: Api, client: Client, grant: Grant) -> None:
    _check_known(api, "userDelegatedPermissionIds", grant.user_permissions)
    _check_known(api, "clientPermissionIds", grant.client_permissions)
    if client.public and (grant.client or grant.client_permissions):
        raise refused(("clientAccess", "public_client"))

    keys = {item.key for item in api.permissions if item.id in grant.client_permissions}
    if api.id == BUILT_IN_API and not keys <= ADMIN_SCOPES:
        raise refused(("clientPermissionIds", "not_grantable"))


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
    api, client = _to_grant(call), client_of(call)
    call.store.grants.pop((api.id, client.id), None)
    return NO_CONTENT
