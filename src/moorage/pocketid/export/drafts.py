"""Build specs for exported users, groups and APIs.

Defaults are omitted. LDAP entries are skipped, because every directory change would show up as drift.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.pocketid.rest.models import Api, Claim, Group, Permission, User
from moorage.pocketid.types.user import ADOPT, UUID
from moorage.pocketid.types.user import KIND as USER
from moorage.pocketid.user.retention import without_marks

type Refs = Mapping[tuple[str, str], JsonObject]
"""Resource references by kind and Pocket-ID ID."""


@dataclass(frozen=True, slots=True)
class RequiredSecret:
    """A Secret key that the user must create before applying the export."""

    secret: str
    key: str
    why: str

    def __str__(self) -> str:
        return f"Secret {self.secret}, key {self.key}: {self.why}"


@dataclass(frozen=True, slots=True)
class Draft:
    spec: JsonObject
    needed: tuple[RequiredSecret, ...] = ()
    annotations: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Undeclarable:
    """An object that no manifest can express, with the reason and remedy."""

    why: str


@dataclass(frozen=True, slots=True)
class Owned:
    """An object already managed by a resource or LDAP."""

    owner: str


type Drafted = Draft | Undeclarable | Owned
DIRECTORY: Final = Owned("the directory (LDAP)")


def omit_empty(**members: Any) -> JsonObject:
    return {name: value for name, value in members.items() if value not in (None, "", [], {}, False)}


def user_draft(user: User, name: str) -> Drafted:
    """Draft the spec for a user, or explain why the user cannot be declared.

    API keys are omitted because only their owner can list them.
    """
    if user.ldap_id:
        return DIRECTORY
    joined = " ".join(filter(None, (user.first_name, user.last_name)))
    if joined and not user.display_name:
        return Undeclarable(
            "has a first or last name but no display name, so adoption would generate one; set a display name first"
        )
    spec = omit_empty(
        userID=user.id if re.fullmatch(UUID, user.id) else None,
        username=_value(user.username, name),
        firstName=_value(user.first_name),
        lastName=_value(user.last_name),
        displayName=_value(user.display_name, joined),
        email=_value(user.email),
        admin=user.is_admin,
        disabled=user.disabled,
        locale=user.locale,
        customClaims=_claims(without_marks(user.claims)),
    )
    return Draft(spec, annotations={} if "userID" in spec else {ADOPT: "true"})


def _value(text: str | None, default: str = "") -> JsonObject | None:
    return None if not text or text == default else {"value": text}


def group_draft(group: Group, name: str, users: Mapping[str, User], refs: Refs) -> Drafted:
    """Draft the spec for a group, unless it comes from LDAP.

    Members are referenced by resource where possible, and otherwise by username.
    """
    if group.ldap_id:
        return DIRECTORY
    members = sorted(group.users or ())
    spec = omit_empty(
        name=None if group.name == name else group.name,
        friendlyName=None if group.friendly_name == group.name else group.friendly_name,
        notes=group.notes,
        customClaims=_claims(group.claims),
        users=omit_empty(
            userRefs=_sorted(refs[USER.kind, id] for id in members if (USER.kind, id) in refs),
            usernames=sorted(users[id].username for id in members if (USER.kind, id) not in refs and id in users),
        ),
    )
    return Draft({**spec, "deletionPolicy": "Retain"})


def api_draft(api: Api, name: str) -> Draft:
    """Draft the spec for an API. `cimdAccess` is written even when false, because unset means unmanaged."""
    spec = omit_empty(
        resource=api.resource,
        name=None if api.name == name else api.name,
        permissions=[_permission(item) for item in sorted(api.permissions, key=lambda item: item.key)],
        accessTokenSigningAlg=api.access_token_signing_alg,
        tokenExchange=omit_empty(clientID=api.exchange_client_id),
    )
    return Draft({**spec, "cimdAccess": api.allow_cimd, "deletionPolicy": "Retain"})


def _permission(item: Permission) -> JsonObject:
    return omit_empty(
        key=item.key, name=item.name, description=item.description, icon=item.icon, cimdAccess=item.allowed_for_cimd
    )


def _claims(claims: Iterable[Claim]) -> list[JsonObject]:
    return [{"key": item.key, "value": item.value} for item in sorted(claims, key=lambda item: item.key)]


def _sorted(refs: Iterable[JsonObject]) -> list[JsonObject]:
    return sorted(refs, key=lambda ref: (ref.get("namespace", ""), ref["name"]))
