"""The PocketIDAPI resource."""

from typing import Annotated, Final, Literal

from moorage.schema.kind import Kind
from moorage.schema.model import Model, Resource, field
from moorage.schema.rule import Column, Rule
from moorage.schema.status import HEALTH_COLUMN

from .references import (
    AGE_COLUMN,
    ALLOWED_NAMESPACE,
    CATEGORIES,
    GROUP,
    PERMISSION_KEY,
    READY_COLUMN,
    REASON_COLUMN,
    VERSION,
    LabelSelector,
    ObjectName,
    ReleasableStatus,
    inherited_namespaces_field,
    namespaces,
    release_policy_field,
    selector_field,
)

FINALIZER: Final = f"{GROUP}/api-finalizer"
CLIENT_FINALIZER: Final = f"{GROUP}/oidc-client-api-finalizer"
"""Held while a PocketIDOIDCClient names the API."""
RESERVED_RESOURCE: Final = "ReservedResource"
RESERVED: Final = ("openid", "profile", "email", "email_verified", "groups", "offline_access")
"""OpenID Connect scopes, which cannot be permission keys."""


class Permission(Model):
    """One permission, which tokens carry as a scope."""

    key: str = field(
        doc="Scope name: visible ASCII, excluding double quotes and backslashes.",
        min_length=1,
        max_length=255,
        pattern=PERMISSION_KEY,
        rules=(
            Rule(
                f"!(self.lowerAscii() in {list(RESERVED)})",
                f"is reserved by OpenID Connect: {', '.join(RESERVED)}",
            ),
        ),
    )
    name: str = field(doc="Display name.", min_length=1, max_length=255)
    description: str | None = field(None, doc="What the permission allows.", max_length=500)
    icon: str | None = field(
        None, doc="Name of its icon on the consent page. If omitted, the icon stays. Needs Pocket-ID 3.", max_length=64
    )
    cimd_access: bool = field(False, doc="Whether clients with a metadata document have it, when cimdAccess is on.")


class TokenExchange(Model):
    """The API's own confidential client. Only a trusted namespace may name one that is not a resource of its own."""

    rules = (
        Rule(
            "[has(self.clientRef), has(self.clientName), has(self.clientID)].exists_one(x, x)",
            "exactly one of clientRef, clientName and clientID must be set",
        ),
    )

    client_ref: ObjectName | None = field(None, doc="A PocketIDOIDCClient.")
    client_name: str | None = field(None, doc="Name of exactly one client in Pocket-ID.", min_length=1, max_length=255)
    client_id: str | None = field(None, alias="clientID", doc="ID of a client.", min_length=1, max_length=512)


class Spec(Model):
    """One API."""

    resource: str = field(
        doc="Token audience, usually a URI. Immutable. Pocket-ID removes trailing slashes.",
        min_length=1,
        max_length=255,
        example="https://api.example.com",
        rules=(Rule("self == oldSelf", "resource is immutable: delete and recreate the API instead"),),
    )
    name: str | None = field(
        None, doc="Name in Pocket-ID; default: the name of the resource.", min_length=2, max_length=255
    )
    permissions: tuple[Permission, ...] | None = field(
        None,
        doc="Complete list of permissions. Removing one revokes it from every client.",
        max_items=100,
        list_type="map",
        list_map_keys=("key",),
    )
    cimd_access: bool | None = field(
        None, doc="Whether every client with a metadata document may use the API; absent leaves it as it is."
    )
    access_token_signing_alg: str | None = field(
        None,
        doc='Algorithm that signs its access tokens, or "" for the default key. If omitted, the one in Pocket-ID stays.'
        " Needs Pocket-ID 3.",
        max_length=32,
        example="ES256",
    )
    token_exchange: TokenExchange | None = field(
        None,
        doc="The client that may exchange this API's access tokens for those of other APIs (RFC 8693). If omitted, one"
        " that was set in Pocket-ID stays, and one that was declared here is removed. Needs Pocket-ID 3.6.",
    )
    allowed_namespaces: tuple[Annotated[str, ALLOWED_NAMESPACE], ...] | None = namespaces(
        'Other namespaces whose clients may be granted access, or "*" for all. Default: none. A list without "*"'
        " also revokes the grants that were made in Pocket-ID to any other client."
    )
    instance_selector: LabelSelector | None = selector_field()
    deletion_policy: Literal["Delete", "Retain"] | None = release_policy_field("API")


class PermissionStatus(Model):
    """A permission in Pocket-ID."""

    id: str = field(doc="ID in Pocket-ID.")
    key: str = field(doc="Scope name.")
    name: str = field("", doc="Display name.", default_in_schema=False)
    cimd_access: bool = field(False, doc="Whether clients with a metadata document have it.", default_in_schema=False)


class Status(ReleasableStatus):
    """Observed state, written only by the controller."""

    awaited_id: str | None = field(
        None,
        alias="awaitedID",
        doc="ID of the API that this resource takes over when its current owner is deleted.",
    )
    inherited_namespaces: tuple[str, ...] | None = inherited_namespaces_field()
    api_id: str | None = field(None, alias="apiID", doc="ID in Pocket-ID.")
    name: str | None = field(None, doc="Name in Pocket-ID.")
    resource: str | None = field(None, doc="Audience as Pocket-ID holds it.")
    created_at: str | None = field(None, doc="When it was created.", format="date-time")
    cimd_access: bool | None = field(None, doc="Whether every client with a metadata document may use it.")
    exchange_client_ids: tuple[str, ...] | None = field(
        None,
        alias="exchangeClientIDs",
        doc="IDs of the clients that spec.tokenExchange has selected. Omitting that field removes only these.",
        list_type="atomic",
    )
    permissions: tuple[PermissionStatus, ...] | None = field(
        None, doc="Permissions in Pocket-ID.", list_type="map", list_map_keys=("key",)
    )


class PocketIDAPI(Resource):
    """One API in Pocket-ID."""

    spec: Spec = field(doc="Desired state.")
    status: Status = field(Status(), doc="Observed state.", default_in_schema=False)


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="PocketIDAPI",
    plural="pocketidapis",
    model=PocketIDAPI,
    doc="PocketIDAPI is an API in Pocket-ID: an audience and the permissions that clients may be granted.",
    short_names=("pidapi",),
    categories=CATEGORIES,
    columns=(
        READY_COLUMN,
        Column("Resource", "string", ".spec.resource"),
        Column("API ID", "string", ".status.apiID", priority=1),
        REASON_COLUMN,
        HEALTH_COLUMN,
        AGE_COLUMN,
    ),
)
