"""Immutable values returned by the REST client. Secrets are `SecretText` and are stripped from raw JSON."""

import copy
import unicodedata
from dataclasses import dataclass, field, replace
from typing import Annotated, Final
from urllib.parse import urlsplit

from pydantic import AliasChoices, Field, SkipValidation

from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText

from .fields import (
    Count,
    Flag,
    Ids,
    Items,
    ObjectIds,
    OptionalText,
    OptionalTime,
    OptionalToken,
    Text,
    Time,
    response_model,
)

STATIC_KEY_OWNER: Final = "00000000-0000-0000-0000-000000000000"
"""The user that owns the static API key before version 3. It appears in user lists."""
BUILT_IN_API: Final = "00000000-0000-0000-0000-000000000000"
"""The API that stands for the server itself, since version 3."""
SECRET_CAP: Final = 20
"""Maximum secrets per client, including expired ones."""
SHORT_NOTES: Final = 150
"""Characters that every server stores as a client's notes."""
CIMD: Final = "cimd"
"""`client_type` of a client that a metadata document describes."""
_SERVER_OWNED: Final = (
    "id",
    "hasLogo",
    "hasDarkLogo",
    "clientType",
    "pkceSupported",
    "allowedUserGroups",
    "allowedUserGroupsCount",
)


def nfc(text: str) -> str:
    """Normalize a name as the server does."""
    return unicodedata.normalize("NFC", text)


def audience(resource: str) -> str:
    """The resource of an API as the server stores it: without trailing slashes."""
    return resource.rstrip("/")


def is_insecure_callback(url: str) -> bool:
    """Whether it is plain HTTP outside loopback. Version 3 stores such a URL, but by default refuses the login."""
    try:
        parts = urlsplit(url)
    except ValueError:
        return False

    host = parts.hostname or ""
    return parts.scheme == "http" and host not in ("localhost", "127.0.0.1", "::1") and not host.endswith(".localhost")


def reserved_resources(app_url: str) -> frozenset[str]:
    """The audiences that version 3 keeps for its built-in API, in lowercase. It does not start if an API has one."""
    return frozenset(f"{audience(app_url).lower()}{path}" for path in ("/api", "/api/admin/mcp"))


@response_model
@dataclass(frozen=True, slots=True)
class ClientSecret:
    """A listed secret. `prefix` is its first characters, or empty if an upgrade migrated it."""

    id: str
    prefix: Text = field(repr=False)
    created_at: Time
    expires_at: OptionalTime
    is_active: Flag


@dataclass(frozen=True, slots=True)
class CreatedSecret:
    """A new secret. The server returns its value only once."""

    secret: ClientSecret
    value: SecretText


@response_model
@dataclass(frozen=True, slots=True)
class GroupName:
    id: str
    name: Text


@response_model
@dataclass(frozen=True, slots=True)
class Client:
    """An OIDC client. `groups` is None if the response omits them; `whole` is False for a truncated cache entry."""

    id: str
    name: Text
    client_type: Text
    is_group_restricted: Flag
    secrets: Items[ClientSecret]
    groups: Annotated[tuple[GroupName, ...] | None, Field(default=None, alias="allowedUserGroups")]
    group_count: Annotated[Count, Field(alias="allowedUserGroupsCount")]
    has_logo: Flag
    has_dark_logo: Flag
    pkce_supported: Flag
    raw: SkipValidation[JsonObject] = field(repr=False)
    whole: bool = True

    def truncated(self) -> Client:
        return replace(self, secrets=(), groups=None, raw={}, whole=False)

    @property
    def is_public(self) -> bool:
        return bool(self.raw.get("isPublic"))

    @property
    def federated_identities(self) -> tuple[JsonObject, ...]:
        return tuple(dict(item) for item in (self.raw.get("credentials") or {}).get("federatedIdentities") or ())

    @property
    def group_ids(self) -> frozenset[str] | None:
        return None if self.groups is None else frozenset(item.id for item in self.groups)

    def body(self) -> JsonObject:
        """Build a replacement that changes nothing. Unknown fields are preserved and read-only ones omitted."""
        kept = {name: copy.deepcopy(value) for name, value in self.raw.items() if name not in _SERVER_OWNED}
        credentials = kept.get("credentials")
        if isinstance(credentials, dict):
            credentials.pop("secrets", None)
        return kept


@dataclass(frozen=True, slots=True)
class CreatedClient:
    """A new client, with the secret that newer servers create for it."""

    client: Client
    secret: CreatedSecret | None


@response_model
@dataclass(frozen=True, slots=True)
class Claim:
    key: str
    value: str


@response_model
@dataclass(frozen=True, slots=True)
class Group:
    """A user group. In lists, `users`, `client_ids` and `notes` are None."""

    id: str
    name: str
    friendly_name: Text
    claims: Annotated[Items[Claim], Field(alias="customClaims")]
    ldap_id: Text
    created_at: OptionalTime
    user_count: Count
    users: ObjectIds
    client_ids: Annotated[ObjectIds, Field(validation_alias=AliasChoices("allowedClients", "allowedOidcClients"))]
    notes: OptionalText = None


@response_model
@dataclass(frozen=True, slots=True)
class User:
    id: str
    username: str
    email: OptionalText
    email_verified: Flag
    first_name: Text
    last_name: Text
    display_name: Text
    is_admin: Flag
    disabled: Flag
    locale: OptionalText
    claims: Annotated[Items[Claim], Field(alias="customClaims")]
    groups: Annotated[Items[GroupName], Field(alias="userGroups")]
    ldap_id: Text
    raw: SkipValidation[JsonObject] = field(repr=False)

    def body(self) -> JsonObject:
        """Build a replacement that changes nothing."""
        owned = ("id", "customClaims", "userGroups", "ldapId")
        return {name: copy.deepcopy(value) for name, value in self.raw.items() if name not in owned}


@response_model
@dataclass(frozen=True, slots=True)
class Permission:
    """An API permission. Requests leave `id` empty, because the server matches by key."""

    key: str
    name: Text
    description: Text = ""
    id: Annotated[str, Field(min_length=1, validate_default=True)] = ""
    allowed_for_cimd: Annotated[Flag, Field(alias="allowedForCimdClients")] = False
    icon: Text = ""


@response_model
@dataclass(frozen=True, slots=True)
class Api:
    id: str
    name: Text
    resource: str
    permissions: Items[Permission] = ()
    allow_cimd: Annotated[Flag, Field(alias="allowCimdClients")] = False
    created_at: OptionalTime = None
    access_token_signing_alg: Text = ""
    exchange_client_id: Annotated[Text, Field(alias="clientId")] = ""

    def permission_ids(self) -> dict[str, str]:
        return {item.key: item.id for item in self.permissions}


@response_model
@dataclass(frozen=True, slots=True)
class Access:
    """A client's access to one API, for each flow."""

    user_delegated: Annotated[Flag, Field(alias="userDelegatedAccess")] = False
    client: Annotated[Flag, Field(alias="clientAccess")] = False
    user_delegated_permissions: Annotated[Ids, Field(alias="userDelegatedPermissionIds")] = frozenset()
    client_permissions: Annotated[Ids, Field(alias="clientPermissionIds")] = frozenset()

    @property
    def grants_anything(self) -> bool:
        return self.user_delegated or self.client


@dataclass(frozen=True, slots=True)
class Grant:
    """A client's access to an API, granted directly or to all metadata-document clients."""

    api: Api
    access: Access
    cimd_granted: bool


@response_model
@dataclass(frozen=True, slots=True)
class Holder:
    """A client with a direct grant on an API."""

    id: str
    name: Text
    access: Access


@response_model
@dataclass(frozen=True, slots=True)
class ScimProvider:
    """A client's SCIM provider. `token` is None if the server does not return it, as since version 3."""

    id: str
    endpoint: str
    token: OptionalToken
    has_token: Flag = False
    disabled: Flag = False
    skip_cert_verify: Flag = False
    skip_groups: Flag = False

    @property
    def is_authenticated(self) -> bool:
        return self.has_token or bool(self.token)


@response_model
@dataclass(frozen=True, slots=True)
class ApiKey:
    id: str
    name: str
    expires_at: OptionalTime
    description: Text = ""
    scopes: Items[str] = ()


@dataclass(frozen=True, slots=True)
class CreatedApiKey:
    """A new API key. The server returns its token only once."""

    key: ApiKey
    token: SecretText
