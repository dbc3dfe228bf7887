"""Translate between Keystone's trusts and grants, for services that can use only the OS-TRUST API."""

import re
from typing import Annotated, Final, NamedTuple, Self

from pydantic import Field, ValidationError, model_validator

from moorage.core.meta import JsonObject
from moorage.delegation.config import TrustService
from moorage.delegation.errors import describe, forbidden, invalid_request
from moorage.delegation.identity.caller import Caller
from moorage.delegation.identity.models import Timestamp
from moorage.delegation.models import ID_PATTERN, Id, Name, RequestBody, RoleReference
from moorage.delegation.tokens.claims import Claims, GrantContext

from .models import Grant, GrantCreate

_PREFIX: Final = "sg."
_REFERENCE: Final = re.compile(rf"sg\.([0-9a-f]{{32}})\.({ID_PATTERN})")


class GrantReference(NamedTuple):
    """What a service stores as the ID of a trust."""

    grant_id: str
    domain_id: str

    def __str__(self) -> str:
        return f"{_PREFIX}{self.grant_id}.{self.domain_id}"


def parse_reference(trust_id: str) -> GrantReference | None:
    """Return None for the ID of one of Keystone's own trusts."""
    if not trust_id.startswith(_PREFIX):
        return None
    if match := _REFERENCE.fullmatch(trust_id):
        return GrantReference(*match.groups())
    raise invalid_request("trust ID: must be sg.GRANT_ID.DOMAIN_ID; use the ID that was returned on creation")


def token_reference(claims: Claims, service: TrustService) -> GrantReference | None:
    """Return the grant that a token was issued under, if the service holds it."""
    delegation = claims.delegation_context
    if isinstance(delegation, GrantContext) and claims.client_id == service.client_id:
        return GrantReference(delegation.grant_id, claims.subject.user_domain_id)
    return None


class TrustCreate(RequestBody):
    trustor_user_id: Name
    """Must be the caller."""
    trustee_user_id: Name
    """Must be the user that is configured for the service."""
    project_id: Id
    """Must be the project that the caller's token is scoped to."""
    roles: Annotated[tuple[RoleReference, ...], Field(min_length=1, max_length=100)]
    """Roles of the caller. Those above the service's ceiling are left out."""
    impersonation: bool
    """Must be true."""
    expires_at: Timestamp | None = None
    """Defaults to the latest time allowed, or never."""
    allow_redelegation: bool | None = None
    """Must not be true."""
    redelegation_count: int | None = None
    """Must be 0 or null."""
    remaining_uses: int | None = None
    """Must be null."""

    @model_validator(mode="after")
    def _check(self) -> Self:
        if not self.impersonation:
            raise ValueError("impersonation must be true, because a grant's tokens always belong to the grantor")
        if self.allow_redelegation or self.redelegation_count:
            raise ValueError("a grant cannot be redelegated; leave out allow_redelegation and redelegation_count")
        if self.remaining_uses is not None:
            raise ValueError("a grant does not count its uses; leave out remaining_uses, or set expires_at instead")
        return self


class TrustCreateBody(RequestBody):
    trust: TrustCreate


def grant_request(trust: TrustCreate, caller: Caller, service: TrustService) -> GrantCreate:
    """Check the parties of a trust, and return the request for the grant that replaces it."""
    if trust.trustor_user_id != caller.user_id:
        raise forbidden("trustor_user_id: you can delegate only your own roles; use your own user ID")
    if trust.trustee_user_id != service.trustee_user_id:
        raise forbidden(
            f"trustee_user_id: this URL delegates only to the user of the {service.service_type} service; "
            "use that user's ID, or ask an administrator to correct os_trust.services"
        )
    try:
        return GrantCreate(
            project_id=trust.project_id,
            grantee_client_id=service.client_id,
            roles=trust.roles,
            expires_at=trust.expires_at,
            description=describe_trust(service.service_type),
        )
    except ValidationError as error:
        raise invalid_request(describe(error)) from None


def trust_view(grant: Grant, service: TrustService) -> JsonObject:
    """Describe a grant as Keystone describes a trust, with the roles and the expiry that were granted."""
    return {
        "id": str(GrantReference(grant.id, grant.domain_id)),
        "trustor_user_id": grant.grantor_user_id,
        "trustee_user_id": service.trustee_user_id,
        "project_id": grant.target.project_id,
        "roles": [role.model_dump() for role in grant.roles],
        "impersonation": True,
        "expires_at": grant.expires_at and grant.expires_at.strftime("%Y-%m-%dT%H:%M:%S.000000Z"),
        "redelegation_count": 0,
        "remaining_uses": None,
    }


def token_members(claims: Claims, service: TrustService) -> JsonObject:
    """Mark a token of the service's own grant as trust-scoped.

    Mistral's actions look for this to find their catalog.
    """
    if (reference := token_reference(claims, service)) is None:
        return {}
    parties = {"trustor_user": {"id": claims.sub}, "trustee_user": {"id": service.trustee_user_id}}
    return {"OS-TRUST:trust": {"id": str(reference), "impersonation": True, **parties}}


def describe_trust(service_type: str) -> str:
    """The description of a grant that was requested as a trust.

    A request for a trust does not name the alarm or trigger that it is for.
    """
    return f"Requested as a trust for the {service_type} service"
