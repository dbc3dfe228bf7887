"""The status of a PocketIDOIDCClient (ADRs 0019 and 0020)."""

from typing import Literal

from moorage.schema.model import Model, field

from .references import BoundInstance, BoundStatus, stated_defaults_field


class MoveRecord(Model):
    """A client that exists, or is about to be created, on another instance during a move."""

    instance: BoundInstance = field(doc="Where.")
    client_id: str | None = field(
        None,
        alias="clientID",
        doc="Client ID on that instance. A declared ID is recorded only after the client is observed there.",
    )
    unproven: bool | None = field(None, doc="Same as `status.unproven`, for this client.")


class SecretStatus(Model):
    """A client secret on the server. No part of its value is shown."""

    created: str = field(doc="When it was created.", format="date-time")
    retires: str | None = field(None, doc="Earliest deletion time; absent for the current secret.", format="date-time")
    active: bool = field(doc="Whether the secret is currently valid.")
    current: bool = field(False, doc="Whether it is the one in the credentials Secret.", default_in_schema=False)


class ClientSecretMark(Model):
    """Identifies the most recently generated or pushed secret without revealing its value."""

    id: str = field(doc="ID in Pocket-ID.")
    source: str | None = field(
        None,
        doc="The declared secret that was pushed under it: `<name>/<key>@<resourceVersion>`; absent when none was.",
    )
    digest: str | None = field(
        None, doc="Digest of a generated secret. A stored value that does not match is replaced."
    )
    first: str | None = field(
        None,
        doc="If the same declared value was pushed repeatedly, the ID of the first copy. The overlap counts from"
        " its creation.",
    )


class Credentials(Model):
    """The credentials Secret as last written, used to clean up after renames."""

    secret_name: str = field(doc="Name of the Secret.")
    client_secret_key: str | None = field(None, doc="Key that holds the client secret; absent when it holds none.")
    labels: tuple[str, ...] = field(
        (), doc="Labels that the operator added.", list_type="atomic", default_in_schema=False
    )


class Status(BoundStatus):
    """Observed state, written only by the controller."""

    client_id: str | None = field(None, alias="clientID", doc="Client ID in Pocket-ID.")
    unproven: bool | None = field(
        None,
        doc="True if the client with this declared ID went unobserved because the resource selected no instance,"
        " selected another one, or had a conflict. An untrusted namespace must then prove ownership with a"
        " secret recorded in this status.",
    )
    moving: tuple[MoveRecord, ...] | None = field(
        None,
        doc="Clients on other instances during a move. Each is deleted once the move completes.",
        list_type="atomic",
    )
    held_back_by: str | None = field(None, doc="`namespace/name` of the conflicting resource that owns the client.")
    name: str | None = field(None, doc="Name in Pocket-ID.")
    client_type: Literal["standard", "cimd"] | None = field(
        None, doc="Whether Pocket-ID holds it as provisioned (standard) or from a metadata document (cimd)."
    )
    created_at: str | None = field(None, doc="When it was created, as far as it is known.", format="date-time")
    callback_urls: tuple[str, ...] | None = field(None, doc="Redirect URIs in Pocket-ID.", list_type="atomic")
    logout_callback_urls: tuple[str, ...] | None = field(
        None, doc="Redirect URIs after a logout in Pocket-ID.", list_type="atomic"
    )
    allowed_user_group_ids: tuple[str, ...] | None = field(
        None,
        alias="allowedUserGroupIDs",
        doc="IDs of the groups that may use it, unless the restriction was made in Pocket-ID.",
        list_type="atomic",
    )
    groups_vanished: bool | None = field(
        None,
        doc="True if the client has lost its last group."
        " It stays restricted until a group lists it again, or the spec says who may use it.",
    )
    opened_by_empty_list: bool | None = field(
        None,
        doc="True if `allowedUserGroups: []` opened the client under release 0.9 or earlier, and it is still open.",
    )
    stated_defaults: tuple[str, ...] | None = stated_defaults_field()
    resolved_references: dict[str, str] | None = field(
        None,
        doc="The ID that each entry of allowedUserGroups and apiAccess last resolved to. An entry that stops"
        " resolving keeps that access, while removed entries lose theirs.",
    )
    managed_apis: tuple[str, ...] | None = field(
        None, alias="managedAPIs", doc="IDs of the APIs that this resource granted.", list_type="atomic"
    )
    managed_api_permission_ids: tuple[str, ...] | None = field(
        None,
        alias="managedAPIPermissionIDs",
        doc="IDs of the permissions that this resource granted.",
        list_type="atomic",
    )
    cimd_granted_apis: tuple[str, ...] | None = field(
        None,
        alias="cimdGrantedAPIs",
        doc="Audiences that Pocket-ID grants to every client with a metadata document.",
        list_type="atomic",
    )
    pkce_supported: bool | None = field(
        None, doc="True when the client was seen to use PKCE, so that it could be required."
    )
    logo_url: str | None = field(None, doc="URL of the light logo that was applied last.")
    dark_logo_url: str | None = field(None, doc="URL of the dark logo that was applied last.")
    logo_reachable: bool | None = field(
        None, doc="Whether Pocket-ID could fetch the light logo; absent when there is none."
    )
    dark_logo_reachable: bool | None = field(
        None, doc="Whether Pocket-ID could fetch the dark logo; absent when there is none."
    )
    scim_provider_id: str | None = field(None, alias="scimProviderID", doc="ID of the SCIM provider.")
    scim_token_version: str | None = field(
        None, doc="The SCIM token that the provider has: `<name>/<key>@<resourceVersion>`."
    )
    scim_generation: int | None = field(
        None, doc="Last generation for which all SCIM providers created by this resource are accounted for."
    )
    last_rotated_at: str | None = field(None, doc="When the client secret was last generated.", format="date-time")
    client_secret_source_version: str | None = field(
        None, doc="The declared secret that was pushed last: `<name>/<key>@<resourceVersion>`."
    )
    client_secret: ClientSecretMark | None = field(None, doc="The most recently generated or pushed client secret.")
    initial_secret_pending: bool | None = field(
        None,
        doc=(
            "True from when the client was created until its first secret is stored,"
            " so that a restart still stores one."
        ),
    )
    credentials: Credentials | None = field(None, doc="The credentials Secret as it was last written.")
    secrets: tuple[SecretStatus, ...] | None = field(
        None, doc="The client secrets on the server, oldest first.", list_type="atomic"
    )
