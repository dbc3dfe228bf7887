"""The OAuth2 client resource and the requests that change it."""

from datetime import datetime
from typing import Annotated, Final, Literal

from pydantic import Field

from moorage.delegation.config import Pattern
from moorage.delegation.models import (
    Description,
    DisplayName,
    Id,
    Name,
    PageQuery,
    Record,
    RequestBody,
    RoleReference,
    ServiceType,
)
from moorage.delegation.roles import Ceiling

SERVICE_GRANT: Final = "urn:openstack:params:oauth:grant-type:service-grant"
TOKEN_EXCHANGE: Final = "urn:ietf:params:oauth:grant-type:token-exchange"  # noqa: S105
AuthMethod = Literal["tls_client_auth", "private_key_jwt"]
_TEN_YEARS: Final = 3653 * 86400


class TokenRateLimit(RequestBody):
    burst: Annotated[int, Field(ge=1, le=10_000_000)] = 2000
    per_minute: Annotated[int, Field(ge=1, le=10_000_000)] = 6000


class PublicPolicy(Record):
    """The part of a delegation policy that every potential grantor may see."""

    display_name: DisplayName | None = None
    """Shown to users. Required."""
    service_grants: bool = False
    """May redeem grants. Turning this off stops all redemptions and is reversible."""
    on_behalf_of: bool = False
    """May exchange users' tokens."""
    cross_domain: bool = False
    """May act for users of other domains."""
    max_role_ids: Annotated[tuple[Name, ...], Field(max_length=100)] = ()
    """The only roles that tokens may carry, implied ones included. Empty means all but `admin` and `service`."""
    max_grant_lifetime: Annotated[int, Field(ge=60, le=_TEN_YEARS)] | None = None
    """Longest lifetime of a new grant, in seconds."""
    max_operation_lifetime: Annotated[int, Field(ge=1, le=_TEN_YEARS)] | None = None
    """Seconds after the user's token was issued at which on-behalf-of renewal ends."""
    max_grants_per_project: Annotated[int, Field(ge=1, le=10_000_000)] | None = None


class DelegationPolicy(PublicPolicy):
    token_rate_limit: TokenRateLimit = TokenRateLimit()


class DelegatableService(PublicPolicy):
    client_id: str
    unlimited_roles: bool = False
    """Whether it may hold `admin` and `service` although it has no ceiling."""


_NO_DELEGATION: Final = DelegationPolicy()


class Client(Record):
    client_id: str
    provider_id: str
    domain_id: str
    token_endpoint_auth_method: AuthMethod
    created_at: datetime
    updated_at: datetime
    deleted_at: datetime | None = None
    enabled: bool = True
    description: str = ""
    grant_types: tuple[str, ...] = ()
    spiffe_ids: tuple[str, ...] = ()
    service_types: tuple[str, ...] = ()
    delegation: DelegationPolicy | None = None
    unlimited_roles: bool = False
    """Whether it may hold `admin` and `service` although it has no ceiling. A client that already had these roles keeps
    them until a request sets `max_role_ids`. No request can turn this on."""

    @property
    def policy(self) -> DelegationPolicy:
        return self.delegation or _NO_DELEGATION

    @property
    def ceiling(self) -> Ceiling:
        return Ceiling(self.policy.max_role_ids, self.unlimited_roles)

    def serves(self, domain_id: str) -> bool:
        """Whether the client may act for users of a domain."""
        return self.enabled and (self.domain_id == domain_id or self.policy.cross_domain)

    def may_use(self, grant_type: str) -> bool:
        allowed = self.policy.service_grants if grant_type == SERVICE_GRANT else self.policy.on_behalf_of
        return allowed and grant_type in self.grant_types


class DelegationUpdate(DelegationPolicy, RequestBody):
    max_roles: Annotated[tuple[RoleReference, ...], Field(max_length=100)] = ()
    """Another way to write `max_role_ids`."""


class ClientUpdate(RequestBody):
    """Fields that are left out stay unchanged, also inside `delegation`."""

    enabled: bool = True
    description: Description = ""
    grant_types: Annotated[tuple[Name, ...], Field(max_length=2)] = ()
    """Follows from `delegation` when left out."""
    spiffe_ids: Annotated[tuple[Pattern, ...], Field(max_length=64)] = ()
    """SPIFFE IDs of the service. The last path segment may be `*`."""
    service_types: Annotated[tuple[ServiceType, ...], Field(max_length=16)] = ()
    """Audiences for which introspection tells this client that a narrowed token is active."""
    delegation: DelegationUpdate | None = None


class ClientCreate(ClientUpdate):
    provider_id: Id
    """The client's name, unique in its domain."""
    token_endpoint_auth_method: AuthMethod = "tls_client_auth"  # noqa: S105
    """`tls_client_auth` for X.509-SVIDs or `private_key_jwt` for JWT-SVIDs. Cannot be changed."""


class ClientCreateBody(RequestBody):
    oauth2_client: ClientCreate


class ClientUpdateBody(RequestBody):
    oauth2_client: ClientUpdate


class ClientQuery(PageQuery):
    enabled: bool | None = None


class DelegatableServiceQuery(PageQuery):
    name: DisplayName | None = None
