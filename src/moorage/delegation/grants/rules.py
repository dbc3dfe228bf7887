"""Pure authorization decisions about grants. Policy cannot override them."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final, Literal

from moorage.delegation.clients.models import SERVICE_GRANT, Client
from moorage.delegation.config import DelegationOptions
from moorage.delegation.errors import ApiError, forbidden, invalid_request
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.identity.models import Access, ImpliedRoles, Named, Roles
from moorage.delegation.models import RoleReference
from moorage.delegation.roles import Ceiling, effective_roles, expand, resolve_role

from .models import ClientGrantee, DisabledReason, Grant, LossReason, Missing, PausedReason

_MIN_LIFETIME: Final = timedelta(seconds=60)


@dataclass(frozen=True, slots=True)
class Refusal:
    """Why a grant cannot be used. `disable_as` disables it: at once, or with `pause_as` after a grace period."""

    cause: str
    disable_as: DisabledReason | None = None
    pause_as: LossReason | None = None
    missing: Missing | None = None
    grace_end: datetime | None = None

    def error(self) -> ApiError:
        fix = "the grantor must create a new grant" if self.disable_as else "it works again once that is reverted"
        if self.grace_end:
            fix = f"it is only paused, and works again if that is reverted before {self.grace_end.isoformat()}"
        if self.cause == "role_above_ceiling":
            fix = "the grantee may hold none of its roles; it works again once an administrator raises the ceiling"
        if self.cause == LAPSED.cause:
            fix = "it is only paused until the grantor's next single sign-on; a direct role assignment prevents this"
        return ApiError(403, "grant_disabled", f"the grant is disabled ({self.cause}); {fix}")


def permanent(reason: DisabledReason) -> Refusal:
    return Refusal(reason, reason)


def _lost(reason: Literal["role_lost", "grantor_disabled"], missing: Missing | None = None) -> Refusal:
    return Refusal(reason, disable_as=reason, pause_as=reason, missing=missing)


def suspended(reason: LossReason) -> Refusal:
    return Refusal(reason, pause_as=reason)


ROLES_LOST: Final = _lost("role_lost")
LAPSED: Final = Refusal("membership_lapsed", pause_as="role_lost")


def check_not_delegated(caller: Caller, options: DelegationOptions) -> None:
    """Keep the delegation depth at one: only a user's own, unrestricted credential may create or redeem a grant."""
    if caller.auth_type is AuthType.PLAIN or (caller.auth_type is AuthType.APP_CRED and options.app_cred_grantors):
        return
    raise forbidden(f"a token of type {caller.auth_type} cannot do this; log in as the user", "delegated_chain")


def check_target(caller: Caller, project_id: str, options: DelegationOptions) -> None:
    if caller.project_id != project_id:
        raise forbidden("project_id: use a token that is scoped to this project", "project_scope_required")
    if not options.allow_foreign_domain_target and caller.project_domain_id != caller.user_domain_id:
        raise forbidden("project_id: this cloud allows delegation only within your own domain", "foreign_domain")


def choose_expiry(requested: datetime | None, limits: dict[str, datetime], now: datetime) -> datetime | None:
    """Check a requested expiry against the named limits, or default to the earliest of them."""
    if requested is None:
        return min(limits.values(), default=None)
    if requested < now + _MIN_LIFETIME:
        raise invalid_request("expires_at: must be at least 60 seconds in the future")
    requested = requested.astimezone(UTC).replace(microsecond=0)
    for name, limit in limits.items():
        if requested > limit:
            raise invalid_request(f"expires_at: exceeds {name}; choose {limit.isoformat()} or earlier")
    return requested


def delegable_roles(caller: Caller, access: Access) -> Roles:
    """Return the roles that the caller has both in their token and in Keystone."""
    if not access.enabled:
        raise forbidden("project_id: the project, the user or one of their domains is disabled", "project_disabled")
    # The token's roles matter too: an application credential may have fewer than its user.
    held = effective_roles(caller.roles, access.roles)
    if not held:
        raise forbidden(
            "roles: you have no stored role assignment on this project; roles that exist only during a federated "
            "login cannot be delegated, so ask for a direct assignment",
            "no_persistent_roles",
        )
    return held


def choose_roles(
    requested: Sequence[RoleReference] | None,
    caller: Caller,
    access: Access,
    ceiling: Ceiling,
    *,
    cap: bool = False,
    holder: str = "this service",
) -> tuple[Named, ...]:
    """Pick the roles of a new grant. A requested role above the ceiling is refused, or with `cap` left out."""
    held = delegable_roles(caller, access)
    allowed = effective_roles(held, held, ceiling)
    chosen = set() if requested else set(allowed)
    for reference in requested or ():
        role_id = resolve_role(reference, held, "roles")
        if role_id is None:
            choices = ", ".join(sorted(held.values()))
            raise forbidden(f"roles: you lack {reference.id or reference.name!r}; you have {choices}", "role_not_held")
        if role_id in allowed:
            chosen.add(role_id)
        elif not cap:
            raise forbidden(f"roles: {holder} may not hold {held[role_id]!r}; leave it out", "role_above_ceiling")
    if not chosen:
        raise forbidden(f"roles: {holder} may hold none of your roles on the project", "role_above_ceiling")
    return tuple(Named(id=id, name=held[id]) for id in sorted(chosen, key=held.__getitem__))


def is_held_by(grant: Grant, client: Client) -> bool:
    grantee = grant.grantee
    return (
        isinstance(grantee, ClientGrantee)
        and (grantee.client_id, grantee.client_domain_id) == (client.client_id, client.domain_id)
        and client.serves(grant.domain_id)
    )


def is_within_boundary(caller: Caller, grant: Grant) -> bool:
    return not caller.is_delegated or caller.project_id == grant.target.project_id


def check_record(grant: Grant, now: float) -> Refusal | None:
    if not grant.enabled:
        return permanent(grant.disabled_reason or "revoked")
    return permanent("expired") if grant.expires_at and int(grant.expires_at.timestamp()) <= now else None


def required_credential(grant: Grant, options: DelegationOptions) -> str | None:
    """The ID of the application credential whose deletion disables a grant, if there is one.

    A grant that was created without the cascade may have outlived its credential on purpose, after a rotation. Only a
    written option ends it.
    """
    cascades = options.cascade_app_cred if options.is_written("cascade_app_cred") else grant.ends_with_credential
    return grant.created_via.app_cred_id if cascades else None


def evaluate(
    grant: Grant, access: Access, implied: ImpliedRoles, ceiling: Ceiling, options: DelegationOptions
) -> Roles | Refusal:
    """Return the roles that a grant confers, given the grantor's live access."""
    if access.user is None or access.user_domain is None:
        return _lost("grantor_disabled", missing="user")
    if not (access.user.enabled and access.user_domain.enabled):
        disables = options.disable_on_grantor_disable == "mark"
        return _lost("grantor_disabled") if disables else suspended("grantor_disabled")
    if access.project is None or access.project_domain is None:
        return _lost("role_lost", missing="project")
    if not access.enabled:
        return suspended("project_disabled")
    if not options.allow_foreign_domain_target and grant.project_domain_id != grant.domain_id:
        return Refusal("foreign_domain")
    held = effective_roles(expand(grant.role_ids, implied), access.roles)
    if not held:
        return ROLES_LOST
    return effective_roles(held, held, ceiling) or Refusal("role_above_ceiling")


def check_client(grant: Grant, client: Client, implied: ImpliedRoles) -> PausedReason | None:
    """Return the setting of the grantee that keeps a grant from being redeemed."""
    if not client.enabled:
        return "client_disabled"
    if not client.may_use(SERVICE_GRANT):
        return "service_grants_off"
    if not client.serves(grant.domain_id):
        return "cross_domain_off"

    names = {role.id: role.name for role in grant.roles}
    has_role = any(client.ceiling.allows(id, names.get(id, "")) for id in expand(grant.role_ids, implied))
    return None if has_role else "role_above_ceiling"
