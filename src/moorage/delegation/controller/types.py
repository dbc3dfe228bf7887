"""The DelegatableService schema. `moorage lint` loads it, so it must not import the server's pydantic models."""

from typing import Annotated, Any, Final, Literal

from moorage.delegation.spiffe.ids import MAX_LENGTH
from moorage.schema.kind import Kind
from moorage.schema.model import Model, Resource, StoredCondition, conditions_field, field
from moorage.schema.rule import Column, Rule
from moorage.schema.status import (
    HEALTH_COLUMN,
    HealthStatus,
    HeldChangeStatus,
    health_field,
    held_change_field,
    last_handled_field,
)

GROUP: Final = "delegation.moorage.internal"
FINALIZER: Final = f"{GROUP}/client"
ADOPT: Final = f"{GROUP}/adopt"
"""Annotation whose value is the ID of an existing client to take over."""

_ID: Final = r"^[A-Za-z0-9][A-Za-z0-9._-]*$"
_TEN_YEARS: Final = 3653 * 86400
_MAX_COUNT: Final = 10_000_000
_IMMUTABLE: Final = (
    Rule("self == oldSelf", "is immutable because grants are bound to the client; create another DelegatableService"),
)
_SPIFFE_ID: Final[Any] = field(doc="A SPIFFE ID or pattern.", max_length=MAX_LENGTH)
_ROLE: Final[Any] = field(doc="Name of a global role.", min_length=1, max_length=255)
_SERVICE_TYPE: Final[Any] = field(doc="A catalog service type.", max_length=64, pattern=r"^[a-z0-9][a-z0-9_-]*$")


class SecretReference(Model):
    """A Secret in the resource's own namespace."""

    name: str = field(doc="Name of the Secret.", min_length=1, max_length=253, example="delegation-admin")


class TokenRateLimit(Model):
    """Token requests allowed per node."""

    burst: int = field(2000, doc="Requests allowed at once.", minimum=1, maximum=_MAX_COUNT)
    per_minute: int = field(6000, doc="Sustained requests per minute.", minimum=1, maximum=_MAX_COUNT)


class Spec(Model):
    """One client of a delegation service."""

    credentials_secret_ref: SecretReference = field(
        doc="Secret with the keys endpoint, authURL, username and password, and optionally userDomainName and ca.crt."
        " The user must be a system administrator."
    )
    name: str = field(
        doc="Name of the client, unique in its domain. Immutable.",
        max_length=64,
        pattern=_ID,
        rules=_IMMUTABLE,
        example="heat",
    )
    domain_id: str = field(
        "default",
        alias="domainID",
        doc="ID of the client's Keystone domain. Immutable.",
        max_length=64,
        pattern=_ID,
        rules=_IMMUTABLE,
    )
    auth_method: Literal["X509SVID", "JWTSVID"] = field(
        "X509SVID", doc="How the service proves its identity. Immutable.", rules=_IMMUTABLE
    )
    spiffe_ids: tuple[Annotated[str, _SPIFFE_ID], ...] = field(
        alias="spiffeIDs",
        doc="SPIFFE IDs of the service. The last path segment may be *.",
        min_items=1,
        max_items=64,
        list_type="set",
        example=["spiffe://cloud.example/service/heat"],
    )
    display_name: str | None = field(None, doc="Name that users see. Defaults to name.", min_length=1, max_length=128)
    enabled: bool | None = field(
        None,
        doc="Whether the client may authenticate. Turning this off is reversible."
        " If unset, a new client is enabled and a disabled one stays disabled.",
    )
    service_grants: bool = field(False, doc="Whether the service may redeem grants.")
    on_behalf_of: bool = field(False, doc="Whether the service may exchange users' tokens.")
    cross_domain: bool = field(False, doc="Whether the service may act for users of other domains.")
    service_types: tuple[Annotated[str, _SERVICE_TYPE], ...] | None = field(
        None, doc="Audiences for which this client may introspect narrowed tokens.", max_items=16, list_type="set"
    )
    max_roles: tuple[Annotated[str, _ROLE], ...] | None = field(
        None,
        doc=(
            "The only roles that tokens may carry; list implied ones too."
            " A grant left with no role is paused. Unset means all roles but admin and service."
        ),
        min_items=1,
        max_items=100,
        list_type="set",
    )
    max_grant_lifetime_seconds: int | None = field(
        None, doc="Longest lifetime of a new grant.", minimum=60, maximum=_TEN_YEARS
    )
    max_operation_lifetime_seconds: int | None = field(
        None, doc="Longest on-behalf-of operation. Required with onBehalfOf.", minimum=1, maximum=_TEN_YEARS
    )
    max_grants_per_project: int | None = field(
        None, doc="Enabled grants to this service allowed per project.", minimum=1, maximum=_MAX_COUNT
    )
    token_rate_limit: TokenRateLimit | None = field(None, doc="Token requests allowed per node.")
    deletion_policy: Literal["Retain", "Orphan", "Delete"] = field(
        "Retain",
        doc="The effect of deleting this resource. Retain disables the client and keeps its grants, Orphan leaves it"
        " working, and Delete deletes it, which permanently disables its grants.",
    )


class Status(Model):
    """Observed state."""

    conditions: tuple[StoredCondition, ...] = conditions_field()
    health: HealthStatus | None = health_field()
    held_change: HeldChangeStatus | None = held_change_field()
    last_handled_reconcile_at: str | None = last_handled_field()
    observed_generation: int | None = field(None, doc="Generation that this status describes.", format="int64")
    client_id: str | None = field(None, alias="clientID", doc="ID of the client, which users name in grants.")


class DelegatableService(Resource):
    """A service to which users may delegate roles."""

    spec: Spec = field(doc="Desired state.")
    status: Status = field(Status(), doc="Observed state.", default_in_schema=False)


KIND: Final = Kind(
    group=GROUP,
    version="v1alpha1",
    kind="DelegatableService",
    plural="delegatableservices",
    model=DelegatableService,
    doc="DelegatableService registers a service, identified by SPIFFE IDs, to which users may delegate roles.",
    short_names=("dsvc",),
    categories=("moorage",),
    columns=(
        Column("Ready", "string", ".status.conditions[?(@.type=='Ready')].status"),
        Column("Reason", "string", ".status.conditions[?(@.type=='Ready')].reason"),
        Column("Client ID", "string", ".status.clientID"),
        HEALTH_COLUMN,
        Column("Age", "date", ".metadata.creationTimestamp"),
    ),
)
