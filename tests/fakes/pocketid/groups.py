"""Handlers for user groups and custom claims."""

from __future__ import annotations

import unicodedata

from .exchange import NO_CONTENT, Call, Response, json_response
from .listing import bytewise, page
from .model import Group
from .parsing import ApiError, FieldErrors, as_fields, check_length, claims_in, get_or_404, refused
from .serializers import claims

NOUN = "User group"
RESERVED_CLAIMS = frozenset(
    {
        "given_name",
        "family_name",
        "name",
        "email",
        "email_verified",
        "preferred_username",
        "display_name",
        "picture",
        "groups",
        "sub",
        "iss",
        "aud",
        "exp",
        "iat",
        "auth_time",
        "nonce",
        "acr",
        "amr",
        "azp",
        "nbf",
        "jti",
        "type",
    }
)


def from_path(call: Call) -> Group:
    group: Group = get_or_404(call.store.groups, call.params["id"], NOUN)
    return group


def parse_write(call: Call) -> tuple[str, str]:
    """Name and friendly name of a write."""
    body, errors = as_fields(call.json()), FieldErrors()
    name, friendly = body.text("name") or "", body.text("friendlyName") or ""
    check_length(errors, "name", name, (2, 255))
    check_length(errors, "friendlyName", friendly, (2, 50))
    errors.raise_if_any()
    return unicodedata.normalize("NFC", name), unicodedata.normalize("NFC", friendly)


def check_unique(call: Call, name: str, but: str = "") -> None:
    """Names are unique, letter case counts."""
    if any(group.name == name and group.id != but for group in call.store.groups.values()):
        raise ApiError(409, "already_in_use", property="name")


def list_all(call: Call) -> Response:
    columns = {
        "name": lambda group: bytewise(group.name),
        "friendlyName": lambda group: bytewise(group.friendly),
        "userCount": lambda group: len(group.users),
        "createdAt": lambda group: group.created,
    }
    rows = list(call.store.groups.values())
    return json_response(page(call, rows, lambda group: [group.name], columns, call.fake.serialize.group_of_list))


def create(call: Call) -> Response:
    name, friendly = parse_write(call)
    check_unique(call, name)
    group = Group(name, friendly, call.now)
    call.store.groups[group.id] = group
    return json_response(call.fake.serialize.group(group, fresh=True), 201)


def read(call: Call) -> Response:
    return json_response(call.fake.serialize.group(from_path(call)))


def replace(call: Call) -> Response:
    name, friendly = parse_write(call)
    group = from_path(call)
    _writable(call, group)
    check_unique(call, name, but=group.id)
    group.name, group.friendly = name, friendly
    return json_response(call.fake.serialize.group(group))


def delete(call: Call) -> Response:
    group = from_path(call)
    _writable(call, group)
    call.store.delete_group(group.id)
    return NO_CONTENT


def _writable(call: Call, group: Group) -> None:
    if call.fake.directory_manages(group):
        raise ApiError(403, "ldap_user_group_update")


def set_users(call: Call) -> Response:
    ids = as_fields(call.json()).texts("userIds")
    if ids is None:
        raise refused(("userIds", "required"))
    group = from_path(call)
    group.users = {id for id in ids if id in call.store.users}
    return json_response(call.fake.serialize.group(group))


def set_clients(call: Call) -> Response:
    ids = as_fields(call.json()).texts("oidcClientIds")
    if ids is None:
        raise refused(("oidcClientIds", "required"))
    group = from_path(call)
    for client in call.store.clients.values():
        (client.groups.add if client.id in ids else client.groups.discard)(group.id)
    return json_response(call.fake.serialize.group(group))


def set_claims(call: Call) -> Response:
    pairs = claims_in(call.json())
    group = from_path(call)
    validate_claims(pairs)
    group.claims = pairs
    return json_response(claims(pairs))


def validate_claims(pairs: list[tuple[str, str]]) -> None:
    """Reserved and repeated keys are refused; nothing is written then."""
    seen: set[str] = set()
    for key, _ in pairs:
        code = "reserved" if key in RESERVED_CLAIMS else "duplicate" if key in seen else ""
        if code:
            field = {"field": "key", "code": code, "message": "not possible"}
            raise ApiError(400, f"{code}_claim", fields=[field], key=key)
        seen.add(key)
