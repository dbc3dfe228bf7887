"""The fake's mutable in-memory rows, in creation order.

Only a secret's hash and its first characters are stored. Times are nanoseconds since the Unix epoch.
"""

from __future__ import annotations

import hashlib
import uuid
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

STATIC_OWNER = "00000000-0000-0000-0000-000000000000"
"""The ID of the static key's user, which only 2.x has."""
BUILT_IN_API = "00000000-0000-0000-0000-000000000000"
"""The ID of Pocket-ID's own API, since 3.0."""

ADMIN_ACCESS = "admin-access:write"
ADMIN_SCOPES = frozenset(
    f"{noun}:{verb}"
    for noun in ("users", "groups", "clients", "claim-mapping-policies", "apis", "config")
    for verb in ("read", "write")
) | {"users:login-codes", "users:invite", "audit-logs:read", ADMIN_ACCESS}
ACCOUNT_SCOPES = frozenset(
    f"account:{name}" for name in ("read", "write", "passkeys", "api-keys", "apps", "audit-logs")
)
SESSION_SCOPES = frozenset(f"account:{name}" for name in ("session", "authorize", "passkeys:enroll", "api-keys:create"))

CLIENT_SETTINGS_OF_V3 = {
    "disabled": False,
    "deviceCodeEnabled": True,
    "tokenSigningAlg": "",
    "claimMappingPolicyId": "",
}


def new_id() -> str:
    """A UUID in the server's format."""
    return str(uuid.uuid4())


def digest(text: str) -> str:
    """The stored hash of a secret, key or code."""
    return hashlib.sha256(text.encode()).hexdigest()


@dataclass
class Secret:
    """A client secret; `prefix` is "" for one that an upgrade carried over."""

    digest: str
    prefix: str
    created: int
    expires: str | None = None
    id: str = field(default_factory=new_id)

    def active(self, now: int) -> bool:
        return self.expires is None or datetime.fromisoformat(self.expires).timestamp() * 1e9 > now


@dataclass
class Client:
    """An OIDC client; `settings` are the members of the write DTO by their JSON names, with `notes` as `description`."""

    id: str
    settings: dict[str, Any]
    type: str = "standard"
    secrets: list[Secret] = field(default_factory=list)
    groups: set[str] = field(default_factory=set)
    logos: dict[str, tuple[str, bytes]] = field(default_factory=dict)
    pkce_supported: bool = False
    consents: dict[str, set[str]] = field(default_factory=dict)
    refreshed: int = 0
    created: int = 0

    def __post_init__(self) -> None:
        self.settings = CLIENT_SETTINGS_OF_V3 | self.settings

    @property
    def public(self) -> bool:
        return bool(self.settings["isPublic"])


@dataclass
class Group:
    name: str
    friendly: str
    created: int
    claims: list[tuple[str, str]] = field(default_factory=list)
    users: set[str] = field(default_factory=set)
    ldap_id: str | None = None
    id: str = field(default_factory=new_id)
    notes: str = ""


@dataclass
class User:
    """`settings` are the members of the write DTO by their JSON names."""

    id: str
    settings: dict[str, Any]
    claims: list[tuple[str, str]] = field(default_factory=list)
    ldap_id: str | None = None


@dataclass
class ApiKey:
    """A user's key. Without `scopes`, as on 2.x, it has all the rights of its owner."""

    owner: str
    digest: str
    name: str
    description: str | None
    expires: str
    created: int
    id: str = field(default_factory=new_id)
    scopes: list[str] | None = None


@dataclass
class Permission:
    key: str
    name: str
    description: str
    cimd: bool = False
    id: str = field(default_factory=new_id)
    icon: str = ""


@dataclass
class Api:
    name: str
    resource: str
    created: int
    permissions: list[Permission] = field(default_factory=list)
    cimd: bool = False
    id: str = field(default_factory=new_id)
    signing_alg: str = ""
    client: str | None = None
    """The client that may exchange this API's tokens."""


def built_in_api() -> Api:
    """Pocket-ID's own API, without its resource. Its permissions are the scopes, and their IDs never change."""
    permissions = [
        Permission(scope, scope, "", id=str(uuid.uuid5(uuid.NAMESPACE_URL, scope)))
        for scope in sorted(ADMIN_SCOPES | ACCOUNT_SCOPES)
    ]
    return Api("Pocket ID", "", 0, permissions, id=BUILT_IN_API, signing_alg="HS256")


@dataclass
class Grant:
    """A client's access and permissions on an API, per flow."""

    user: bool = False
    client: bool = False
    user_permissions: set[str] = field(default_factory=set)
    client_permissions: set[str] = field(default_factory=set)

    def narrow(self, known: set[str]) -> None:
        """Drop unknown permissions. A flow that loses all of its permissions also loses access."""
        for flow in ("user", "client"):
            existing: set[str] = getattr(self, f"{flow}_permissions")
            if existing and not existing & known:
                setattr(self, flow, False)
            existing &= known

    @property
    def empty(self) -> bool:
        return not (self.user or self.client)


@dataclass
class Provider:
    endpoint: str
    token: str
    client: str
    created: int
    id: str = field(default_factory=new_id)
    disabled: bool = False
    skip_cert_verify: bool = False
    skip_groups: bool = False


@dataclass
class Store:
    """All rows but the built-in API, whose grants are in `grants`. Deletions cascade."""

    clients: dict[str, Client] = field(default_factory=dict)
    groups: dict[str, Group] = field(default_factory=dict)
    users: dict[str, User] = field(default_factory=dict)
    keys: dict[str, ApiKey] = field(default_factory=dict)
    apis: dict[str, Api] = field(default_factory=dict)
    grants: dict[tuple[str, str], Grant] = field(default_factory=dict)
    providers: dict[str, Provider] = field(default_factory=dict)
    login_codes: dict[str, tuple[str, int]] = field(default_factory=dict)
    sessions: dict[str, tuple[str, int]] = field(default_factory=dict)
    """The user and the end of each 3.x session, by digest."""
    custom_scopes: dict[str, dict[str, Any]] = field(default_factory=dict)
    policies: dict[str, dict[str, Any]] = field(default_factory=dict)

    def forget_exchanging_client(self, id: str) -> None:
        for api in self.apis.values():
            if api.client == id:
                api.client = None

    def drop_empty_grants(self) -> None:
        self.grants = {pair: grant for pair, grant in self.grants.items() if not grant.empty}

    def end_sessions(self, user: str) -> None:
        self.sessions = {key: session for key, session in self.sessions.items() if session[0] != user}

    def delete_client(self, id: str) -> None:
        del self.clients[id]
        self.forget_exchanging_client(id)
        self.grants = {pair: grant for pair, grant in self.grants.items() if pair[1] != id}
        self.providers = {key: item for key, item in self.providers.items() if item.client != id}

    def delete_group(self, id: str) -> None:
        del self.groups[id]
        for client in self.clients.values():
            client.groups.discard(id)

    def delete_user(self, id: str) -> None:
        del self.users[id]
        self.end_sessions(id)
        self.keys = {key: item for key, item in self.keys.items() if item.owner != id}
        for group in self.groups.values():
            group.users.discard(id)

    def delete_api(self, id: str) -> None:
        del self.apis[id]
        self.grants = {pair: grant for pair, grant in self.grants.items() if pair[0] != id}

    def groups_of(self, user: str) -> list[Group]:
        return [group for group in self.groups.values() if user in group.users]

    def allowed(self, client: Client, user: str) -> bool:
        """Whether that user may use the client."""
        return not client.settings["isGroupRestricted"] or any(
            group.id in client.groups for group in self.groups_of(user)
        )
