"""Pure rules for registering and changing clients."""

from collections.abc import Iterable, Iterator, Sequence

from moorage.delegation.config import Config
from moorage.delegation.errors import ApiError, invalid_request
from moorage.delegation.identity.models import ImpliedRoles, Role
from moorage.delegation.models import RoleReference
from moorage.delegation.roles import expand, resolve_role
from moorage.delegation.spiffe.ids import overlaps, parse_pattern

from .models import SERVICE_GRANT, TOKEN_EXCHANGE, Client, ClientUpdate, DelegationPolicy, DelegationUpdate


def resolve_ceiling(update: DelegationUpdate, roles: Sequence[Role], implied: ImpliedRoles) -> tuple[str, ...]:
    """Turn a requested ceiling into global role IDs. `roles` are the global ones and those of the client's domain."""
    field = "delegation.max_role_ids"
    names = {role.id: role.name for role in roles}
    global_ids = {role.id for role in roles if not role.domain_id}
    references = [RoleReference(id=text) if text in names else RoleReference(name=text) for text in update.max_role_ids]

    ceiling: set[str] = set()
    for reference in (*references, *update.max_roles):
        role_id = resolve_role(reference, names, field)
        if role_id is None:
            raise invalid_request(f"{field}: no role {reference.id or reference.name!r}; see `openstack role list`")

        # Tokens never carry a domain-specific role, only the global roles that it implies.
        usable = {role_id} if role_id in global_ids else expand([role_id], implied) & global_ids
        if not usable:
            raise invalid_request(f"{field}: {names[role_id]!r} implies no global role; name a global role instead")
        ceiling |= usable

    if len(ceiling) > 100:
        raise invalid_request(f"{field}: name at most 100 roles")
    return tuple(sorted(ceiling))


def apply_update(client: Client, update: ClientUpdate, ceiling: tuple[str, ...] | None) -> Client:
    """Overlay the fields that a request sets. `ceiling` is the resolved role ceiling, if it sets one."""
    values = client.model_dump() | update.model_dump(exclude_unset=True)
    if update.delegation is not None:
        policy = client.policy.model_dump() | values["delegation"]
        policy["token_rate_limit"] = client.policy.token_rate_limit.model_dump() | policy["token_rate_limit"]
        policy["max_role_ids"] = client.policy.max_role_ids if ceiling is None else ceiling
        values["delegation"] = DelegationPolicy.model_validate(policy)
        if "grant_types" not in update.model_fields_set:
            values["grant_types"] = sorted({*client.grant_types, *_needed_grant_types(values["delegation"])})
    if ceiling is not None:
        values["unlimited_roles"] = False
    return Client.model_validate(values)


def check_client(client: Client, previous: Client | None, config: Config) -> None:
    """Refuse new problems only, so that a configuration change never blocks switching a client off."""
    tolerated = set(_problems(previous, config)) if previous else set()
    if problems := [problem for problem in _problems(client, config) if problem not in tolerated]:
        raise invalid_request("; ".join(problems[:5]))


def check_conflicts(client: Client, registered: Iterable[Client]) -> None:
    """Raise a conflict if another client has the same name or an overlapping SPIFFE ID.

    Names are unique per domain, and an SVID must identify at most one enabled client in any domain.
    """
    patterns = [parse_pattern(text) for text in client.spiffe_ids] if client.enabled else []
    for other in registered:
        if other.client_id == client.client_id:
            continue
        if (other.domain_id, other.provider_id) == (client.domain_id, client.provider_id):
            raise ApiError(409, "conflict", "provider_id: already registered in this domain; update that client")
        for taken in map(parse_pattern, other.spiffe_ids if other.enabled else ()):
            if any(overlaps(taken, pattern) for pattern in patterns):
                owner = f"{other.domain_id}/{other.provider_id}"
                raise ApiError(409, "conflict", f"spiffe_ids: overlaps {taken} of client {owner}; use distinct IDs")


def _needed_grant_types(policy: DelegationPolicy) -> set[str]:
    switches = {SERVICE_GRANT: policy.service_grants, TOKEN_EXCHANGE: policy.on_behalf_of}
    return {grant_type for grant_type, enabled in switches.items() if enabled}


def _problems(client: Client, config: Config) -> Iterator[str]:
    for text in client.spiffe_ids:
        if config.spiffe is None:
            yield "spiffe_ids: this service accepts no SVIDs; add [spiffe] to its configuration first"
        elif parse_pattern(text).trust_domain != config.spiffe.trust_domain:
            yield f"spiffe_ids: {text} must be in trust domain {config.spiffe.trust_domain}"

    if len(set(client.spiffe_ids)) != len(client.spiffe_ids):
        yield "spiffe_ids: list each ID once"
    if not set(client.grant_types) <= {SERVICE_GRANT, TOKEN_EXCHANGE}:
        yield f"grant_types: only {SERVICE_GRANT} and {TOKEN_EXCHANGE} are supported"

    policy = client.delegation
    if policy is None:
        return

    if not client.spiffe_ids:
        yield "spiffe_ids: delegation requires at least one"
    if not policy.display_name:
        yield "delegation.display_name: required; set the name that users will see"
    for missing in _needed_grant_types(policy) - set(client.grant_types):
        yield f"grant_types: add {missing}, or leave the field out"

    if policy.on_behalf_of:
        if client.token_endpoint_auth_method != "tls_client_auth":  # noqa: S105
            yield "delegation.on_behalf_of: requires token_endpoint_auth_method tls_client_auth"
        low = config.delegation.service_token_lifetime
        high = config.delegation.max_operation_lifetime_limit
        lifetime = policy.max_operation_lifetime
        if lifetime is None or not low <= lifetime <= high:
            yield (
                f"delegation.max_operation_lifetime: is {lifetime or 'unset'};"
                f" on_behalf_of needs {low} to {high} seconds"
            )
