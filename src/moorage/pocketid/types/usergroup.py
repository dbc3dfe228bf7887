"""The PocketIDUserGroup resource."""

from typing import Annotated, Any, Final, Literal

from moorage.schema.kind import Kind
from moorage.schema.model import Model, Resource, field
from moorage.schema.rule import Column
from moorage.schema.status import HEALTH_COLUMN

from .references import (
    AGE_COLUMN,
    CATEGORIES,
    GROUP,
    READY_COLUMN,
    REASON_COLUMN,
    VERSION,
    Claim,
    LabelSelector,
    ObjectName,
    ReleasableStatus,
    managed_claims_field,
    release_policy_field,
    selector_field,
)

FINALIZER: Final = f"{GROUP}/user-group-finalizer"
CLIENT_FINALIZER: Final = f"{GROUP}/oidc-client-finalizer"
"""Held while a PocketIDOIDCClient names the group."""
CLIENT_NOT_FOUND: Final = "ClientNotFound"
"""The reason of a group that is complete, except that a listed client does not resolve."""
MAX_MEMBERS: Final = 10_000
_WORD: Final[Any] = field(doc="A name or an id.", min_length=1, max_length=255)


class Members(Model):
    """Group members. Members added by other means are kept."""

    user_refs: tuple[ObjectName, ...] | None = field(
        None, doc="PocketIDUsers.", max_items=MAX_MEMBERS, list_type="atomic"
    )
    usernames: tuple[Annotated[str, _WORD], ...] | None = field(
        None, doc="Exact user names in Pocket-ID.", max_items=MAX_MEMBERS, list_type="atomic"
    )
    user_ids: tuple[Annotated[str, _WORD], ...] | None = field(
        None, alias="userIDs", doc="IDs of users in Pocket-ID.", max_items=MAX_MEMBERS, list_type="atomic"
    )


class Spec(Model):
    """One group."""

    name: str | None = field(
        None, doc="Name in Pocket-ID; default: the name of the resource.", min_length=2, max_length=255
    )
    friendly_name: str | None = field(None, doc="Display name; default: name.", min_length=2, max_length=50)
    notes: str | None = field(
        None, doc="Notes for administrators. If omitted, those in Pocket-ID stay. Needs Pocket-ID 3.", max_length=5000
    )
    custom_claims: tuple[Claim, ...] | None = field(
        None,
        doc="Complete list of custom claims for the members' tokens. If omitted, claims that were set in Pocket-ID"
        " stay, and those that were declared here are removed.",
        max_items=128,
        list_type="map",
        list_map_keys=("key",),
    )
    users: Members | None = field(None, doc="Group members, in addition to those added by LDAP or in Pocket-ID's UI.")
    allowed_oidc_clients: tuple[ObjectName, ...] | None = field(
        None,
        alias="allowedOIDCClients",
        doc="PocketIDOIDCClients that the group may use, in addition to those that reference the group.",
        max_items=2048,
        list_type="atomic",
    )
    instance_selector: LabelSelector | None = selector_field()
    deletion_policy: Literal["Delete", "Retain"] | None = release_policy_field("group")


class Status(ReleasableStatus):
    """Observed state, written only by the controller."""

    awaited_id: str | None = field(
        None,
        alias="awaitedID",
        doc="ID of the group that this resource takes over when its current owner is deleted.",
    )
    group_id: str | None = field(None, alias="groupID", doc="ID in Pocket-ID.")
    name: str | None = field(None, doc="Name in Pocket-ID.")
    friendly_name: str | None = field(None, doc="Display name.")
    created_at: str | None = field(None, doc="When it was created.", format="date-time")
    ldap_id: str | None = field(
        None,
        alias="ldapID",
        doc="ID in the directory, while LDAP is enabled. Only the claims of such a group are written.",
    )
    total_user_count: int | None = field(None, doc="Number of members, including unmanaged ones.", format="int64")
    managed_user_ids: tuple[str, ...] | None = field(
        None,
        alias="managedUserIDs",
        doc="IDs of the members added by this resource or the group's previous owner.",
        list_type="atomic",
    )
    custom_claims: tuple[Claim, ...] | None = field(
        None, doc="Claims in Pocket-ID.", list_type="map", list_map_keys=("key",)
    )
    managed_claim_keys: tuple[str, ...] | None = managed_claims_field()
    allowed_oidc_client_ids: tuple[str, ...] | None = field(
        None, alias="allowedOIDCClientIDs", doc="Client IDs that the group may use.", list_type="atomic"
    )
    unresolved_oidc_clients: tuple[str, ...] | None = field(
        None,
        alias="unresolvedOIDCClients",
        doc="Entries of spec.allowedOIDCClients that restrict no client, as namespace/name.",
        list_type="atomic",
    )


class PocketIDUserGroup(Resource):
    """One group in Pocket-ID."""

    spec: Spec = field(Spec(), doc="Desired state.")
    status: Status = field(Status(), doc="Observed state.", default_in_schema=False)


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="PocketIDUserGroup",
    plural="pocketidusergroups",
    model=PocketIDUserGroup,
    doc="PocketIDUserGroup is a group of users in Pocket-ID, with its claims.",
    short_names=("usergroup",),
    categories=CATEGORIES,
    columns=(
        READY_COLUMN,
        Column("Group ID", "string", ".status.groupID"),
        Column("Users", "integer", ".status.totalUserCount"),
        REASON_COLUMN,
        HEALTH_COLUMN,
        AGE_COLUMN,
    ),
)
