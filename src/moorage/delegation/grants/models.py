"""The service grant resource and its requests."""

from datetime import datetime
from typing import Annotated, Literal, Self

from pydantic import AwareDatetime, Field, computed_field, model_validator
from pydantic.json_schema import SkipJsonSchema

from moorage.core.meta import JsonObject
from moorage.delegation.identity.models import Named, UserOnProject
from moorage.delegation.models import (
    Description,
    Id,
    Name,
    PageQuery,
    Record,
    RequestBody,
    RoleReference,
    SearchText,
    ServiceType,
)
from moorage.delegation.workloads.models import ExactValue, WorkloadGrantee, WorkloadId, WorkloadName, WorkloadRequest

DisabledReason = Literal["role_lost", "grantor_disabled", "grantee_removed", "revoked", "expired"]
LossReason = Literal["role_lost", "grantor_disabled", "project_disabled"]
PausedReason = Literal[
    "client_disabled",
    "service_grants_off",
    "cross_domain_off",
    "role_above_ceiling",
    "workloads_off",
    "issuer_not_accepted",
    "membership_lapsed",
    LossReason,
]
Status = Literal["active", "paused", "disabled"]
Missing = Literal["user", "project"]


class ClientGrantee(Record):
    type: Literal["client"] = "client"
    client_id: str
    client_domain_id: str


class UserGrantee(Record):
    type: Literal["user"] = "user"
    user_id: str


Grantee = ClientGrantee | UserGrantee | WorkloadGrantee


class Target(Record):
    type: Literal["project"] = "project"
    project_id: str


class CreatedVia(Record):
    auth_method: str
    app_cred_id: str | None = None


class Loss(Record):
    """A loss of the grantor's access that every check has found since it was first noticed."""

    reason: LossReason
    missing: Missing | None
    disables: bool
    """Whether the grant is disabled if the loss outlasts the grace period."""
    since: datetime
    confirmed_at: datetime | None = None
    """When a request or notification first found it. Unset if only the sweep has."""
    lapsed: bool = False
    """Whether a federated login would end it. This is not a `reason`, because older releases could not parse one."""

    @property
    def paused_reason(self) -> PausedReason:
        return "membership_lapsed" if self.lapsed else self.reason

    @property
    def cause(self) -> tuple[LossReason, Missing | None, bool]:
        return self.reason, self.missing, self.disables


class Lapse(Record):
    """The end of the federated group membership that a role depends on."""

    at: datetime | None
    """Unset if Keystone does not show it."""

    @property
    def notice(self) -> str:
        when = f"at {self.at:%Y-%m-%dT%H:%M:%SZ}" if self.at else "some time after each login"
        return (
            f"the user's roles depend on a single sign-on group membership that lapses {when}, and are then unusable"
            " until the next login. For unattended use, ask an administrator for a direct role assignment"
        )


class Federation(Record):
    """The last known state of a federated grantor."""

    group_ids: tuple[str, ...] | None = None
    """The groups that a login maps them to. Unset if the memberships lapsed before any check recorded them."""
    lapse: Lapse | None = None


class Grant(Record):
    id: str
    domain_id: str
    """The grantor's domain, at whose token endpoint the grant is redeemed."""
    grantor_user_id: str
    grantee: Annotated[Grantee, Field(discriminator="type")]
    target: Target
    project_domain_id: str
    roles: tuple[Named, ...]
    services: tuple[str, ...] = ()
    """The only service types that accept its tokens. The API omits this for a grant without such a limit."""
    expires_at: datetime | None
    description: str | None
    created_at: datetime
    created_via: CreatedVia
    enabled: bool = True
    """Best known state: a lost role may not be noticed until the next redemption. Never returns to true."""
    disabled_reason: DisabledReason | None = None
    disabled_at: datetime | None = None
    last_redeemed_at: datetime | None = None
    """Updated at most every five minutes."""
    version: int = 1
    grantor_name: str | None = None
    """The user's last known name, for display. The sweep updates it, and the ETag does not cover it."""
    project_name: str | None = None
    """The same for the project."""
    loss: SkipJsonSchema[Loss | None] = None
    """The API shows only its reason. Older releases ignore this field, and drop it when they write the record."""
    federation: SkipJsonSchema[Federation | None] = None
    """The API shows only its lapse. Older releases drop this field too, and the next check fills it in again."""
    ends_with_credential: SkipJsonSchema[bool] = False
    """Whether `cascade_app_cred` was on when an application credential created it. The API does not show this."""

    @computed_field  # type: ignore[prop-decorator]
    @property
    def role_ids(self) -> list[str]:
        return [role.id for role in self.roles]

    @property
    def subject(self) -> UserOnProject:
        return UserOnProject(self.grantor_user_id, self.domain_id, self.target.project_id, self.project_domain_id)

    @property
    def grantee_client_id(self) -> str | None:
        return self.grantee.client_id if isinstance(self.grantee, ClientGrantee) else None

    @property
    def grantee_user_id(self) -> str | None:
        return self.grantee.user_id if isinstance(self.grantee, UserGrantee) else None

    @property
    def workload(self) -> WorkloadId | None:
        grantee = self.grantee
        return WorkloadId(self.target.project_id, grantee.name) if isinstance(grantee, WorkloadGrantee) else None

    def attributes(self) -> JsonObject:
        """The values that policy rules and list filters compare."""
        return {
            "grantor_user_id": self.grantor_user_id,
            "grantee_client_id": self.grantee_client_id,
            "grantee_user_id": self.grantee_user_id,
            "grantee_type": self.grantee.type,
            "workload": self.workload and self.workload.name,
            "project_id": self.target.project_id,
            "domain_id": self.domain_id,
            "project_domain_id": self.project_domain_id,
            "enabled": self.enabled,
        }

    def audit_details(self, spiffe_id: str = "") -> JsonObject:
        details: JsonObject = {
            "grant_id": self.id,
            "grantor_user_id": self.grantor_user_id,
            "actor": {
                "client_id": self.grantee_client_id,
                "spiffe_id": spiffe_id or None,
                "user_id": self.grantee_user_id,
            },
            "delegated_project_id": self.target.project_id,
            "roles": [role.name for role in self.roles],
        }

        if self.services:
            details["services"] = list(self.services)
        if isinstance(self.grantee, WorkloadGrantee):
            details["actor"]["workload"] = str(self.workload)
            details["workload"] = self.grantee.model_dump(include={"issuer", "subject", "claims"})
            details["workload"]["key_ids"] = [key.kid for key in self.grantee.keys]
        return details


class GrantCreate(RequestBody):
    project_id: Id
    """Must be the project that the caller's token is scoped to."""
    grantee_client_id: Id | None = None
    grantee_user_id: Name | None = None
    grantee_workload: WorkloadRequest | None = Field(default=None, exclude=True)
    roles: Annotated[tuple[RoleReference, ...], Field(min_length=1, max_length=100)] | None = None
    """Defaults to all of the caller's roles that the grantee may hold, within those of a workload's older grant.
    Another user gets `admin` and `service` only by name."""
    role_ids: Annotated[tuple[Name, ...], Field(min_length=1, max_length=100)] | None = Field(
        default=None, exclude=True
    )
    """The form of `roles` that keystone-rs takes."""
    services: Annotated[tuple[ServiceType, ...], Field(min_length=1, max_length=16)] | None = Field(
        default=None, exclude=True
    )
    """Limits the grant to these types of the catalog. Defaults to the limit of a workload's older grant, or to none."""
    expires_at: AwareDatetime | None = None
    """Defaults to the latest time allowed, or never."""
    description: Description | None = None

    @model_validator(mode="after")
    def _check(self) -> Self:
        grantees = (self.grantee_client_id, self.grantee_user_id, self.grantee_workload)
        if sum(grantee is not None for grantee in grantees) != 1:
            raise ValueError("set exactly one of grantee_client_id, grantee_user_id and grantee_workload")
        if self.roles and self.role_ids:
            raise ValueError("set only one of roles and role_ids")
        if self.expires_at and self.expires_at.year > 9000:
            raise ValueError("expires_at must be before the year 9001; leave it out for no expiry")
        return self

    def normalized(self) -> Self:
        """Express `role_ids` as `roles`, so that both forms are one request, also under an idempotency key."""
        if self.role_ids is None:
            return self
        return self.model_copy(update={"roles": tuple(RoleReference(id=id) for id in self.role_ids), "role_ids": None})

    def fingerprint(self) -> bytes:
        """Identify the request under an idempotency key. One that older releases accept keeps their bytes."""
        workload = self.grantee_workload.to_bytes() if self.grantee_workload else b""
        services = " ".join(self.services or ()).encode()
        return self.to_bytes() + workload + services


class GrantCreateBody(RequestBody):
    service_grant: GrantCreate


class GrantQuery(PageQuery):
    grantor_user_id: Name | None = None
    project_id: Id | None = None
    grantee_client_id: Id | None = None
    user_id: Name | None = None
    """Grants from or to this user."""
    issuer: ExactValue | None = None
    """The URL of a workload's issuer, or the name under which it is listed. A final slash does not matter."""
    key_id: Name | None = None
    """A key that a workload's grant carries."""
    grantee_type: Literal["client", "user", "workload"] | None = None
    workload: WorkloadName | None = None
    """The name of a workload."""
    domain_id: Id | None = None
    grantor_name: SearchText | None = None
    project_name: SearchText | None = None
    grantee_name: SearchText | None = None
    """The three names match in any case, and with any spacing between words."""
    named_ids: Annotated[str, Field(max_length=4096)] | None = None
    """Users, projects and services that match a filter by name whatever their stored name is, as after a rename.
    Separate the IDs with commas. A workload is identified by its name."""
    sort: Literal["id", "newest"] = "id"
    status: Status | None = None
    """`disabled` includes expired grants."""
    enabled: bool | None = None
    role: Literal["grantee"] | None = None
    """List the grants that other users gave to the caller."""

    @property
    def selects_workloads(self) -> bool:
        return self.grantee_type == "workload" or any((self.workload, self.issuer, self.key_id))
