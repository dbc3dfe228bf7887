"""Handlers for user groups and custom claims."""

from __future__ import annotations

import unicodedata

from .access import guard_clients, guard_new_members
from .exchange import NO_CONTENT, Call, Response, json_response
from .listing import bytewise, page
from .migration import DELETED_CLAIMS
from .model import Group
from .parsing import ApiError, FieldErrors, JsonFields, as_fields, check_length, claims_in, get_or_404, refused
from .serializers import claims
from .updates import parse_update
from .versions import V3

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
        "client_id",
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
MOST_CLAIMS, MOST_CLAIM_BYTES = 1000, 256 << 10


def from_path(call: Call) -> Group:
    group: Group = get_or_404(call.store.groups, call.params["id"], NOUN)
    return group


def parse_write(call: Call, body: JsonFields, errors: FieldErrors) -> list[str]:
    """Name, friendly name and notes of a write."""
    name, friendly = body.text("name") or "", body.text("friendlyName") or ""
    notes = (body.text("notes") or "") if call.fake.level >= V3 else ""
    check_length(errors, "name", name, (2, 255))
    check_length(errors, "friendlyName", friendly, (2, 50))
    check_length(errors, "notes", notes or "-", (0, 5000))
    return [unicodedata.normalize("NFC", text) for text in (name, friendly, notes)]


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

    def searched(group: Group) -> list[str]:
        return [group.name, group.friendly] if call.fake.level >= (2, 19) else [group.name]

    return json_response(page(call, rows, searched, columns, call.fake.serialize.group_of_list))


def create(call: Call) -> Response:
    errors = FieldErrors()
    name, friendly, notes = parse_write(call, as_fields(call.json()), errors)
    errors.raise_if_any()
    check_unique(call, name)
    group = Group(name, friendly, call.now, notes=notes)
    call.store.groups[group.id] = group
    return json_response(call.fake.serialize.group(group, fresh=True), 201)


def read(call: Call) -> Response:
    return json_response(call.fake.serialize.group(from_path(call)))


def update(call: Call) -> Response:
    name, friendly, notes = parse_update(call, lambda: call.fake.serialize.group(from_path(call)), parse_write)
    group = from_path(call)
    _writable(call, group)
    check_unique(call, name, but=group.id)
    group.name, group.friendly, group.notes = name, friendly, notes
    return json_response(call.fake.serialize.group(group))


def delete(call: Call) -> Response:
    group = from_path(call)
    _writable(call, group)
    call.store.delete_group(group.id)
    return NO_CONTENT


def _writable(call: Call, group: Group) -> None:
    if call.fake.directory_manages(group):
        raise ApiError(403, "ldap_user_group_update")


def _new_members(call: Call) -> tuple[Group, set[str]]:
    """The group and the known users that the request names, if the caller may add them."""
    ids = as_fields(call.json()).texts("userIds")
    if ids is None:
        raise refused(("userIds", "required"))

    group, users = from_path(call), {id for id in ids if id in call.store.users}
    guard_new_members(call, {group.id}, users - group.users)
    return group, users


def set_users(call: Call) -> Response:
    group, users = _new_members(call)
    group.users = users
    return json_response(call.fake.serialize.group(group))


def add_users(call: Call) -> Response:
    group, users = _new_members(call)
    group.users |= users
    return NO_CONTENT


def remove_user(call: Call) -> Response:
    from_path(call).users.discard(call.params["u"])
    return NO_CONTENT


def set_clients(call: Call) -> Response:
    member = "clientIds" if call.fake.level >= V3 else "oidcClientIds"
    ids = as_fields(call.json()).texts(member)
    if ids is None:
        raise refused((member, "required"))

    group = from_path(call)
    changed = [client for client in call.store.clients.values() if (client.id in ids) != (group.id in client.groups)]
    guard_clients(call, [client.id for client in changed])
    for client in changed:
        client.groups ^= {group.id}
    return json_response(call.fake.serialize.group(group))


def set_claims(call: Call) -> Response:
    pairs = claims_in(call.json())
    group = from_path(call)
    validate_claims(call, pairs)
    group.claims = pairs
    return json_response(claims(pairs))


def _is_reserved(call: Call, key: str) -> bool:
    return key.lower() in RESERVED_CLAIMS | DELETED_CLAIMS if call.fake.level >= V3 else key in RESERVED_CLAIMS


def validate_claims(call: Call, pairs: list[tuple[str, str]]) -> None:
    """Reserved and repeated keys are refused; nothing is written then."""
    size = sum(len((key + value).encode(errors="replace")) for key, value in pairs)
    if call.fake.level >= (3, 6) and (len(pairs) > MOST_CLAIMS or size > MOST_CLAIM_BYTES):
        raise refused()

    seen: set[str] = set()
    for key, _ in pairs:
        code = "reserved" if _is_reserved(call, key) else "duplicate" if key in seen else ""
        if code:
            field = {"field": "key", "code": code, "message": "not possible"}
            raise ApiError(400, f"{code}_claim", fields=[field], key=key)
        seen.add(key)
