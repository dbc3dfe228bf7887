"""Choose the next write. Only deleting the resource ever deletes a client."""

from typing import Final

from moorage.core.edits import CHANGE_HELD_BACK
from moorage.core.meta import JsonObject
from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.delegation.clients.models import SERVICE_GRANT, TOKEN_EXCHANGE, Client
from moorage.runtime.spec import Finalized

from .deletion import Effect, effect_of
from .holds import held_change, kept_limits, stays_disabled
from .state import Observed, Write, disabled_marker, marker, retained_marker
from .types import ADOPT, Spec, TokenRateLimit

_AUTH_METHODS: Final = {"X509SVID": "tls_client_auth", "JWTSVID": "private_key_jwt"}
_SWITCHES: Final = ("service_grants", "on_behalf_of", "cross_domain")


def decide(state: Observed) -> Write | Outcome | Finalized:
    spec = state.service.spec
    if state.deleting:
        return _finalize(state)
    if state.failure:
        return state.failure
    if state.client and not state.owned and (refusal := _check_adoption(state, state.client)):
        return refusal
    if state.client and state.owned and state.client.enabled and spec.enabled is False:
        return Write("Updated", {"enabled": False})  # sent alone, so that no other field can block it
    return _converge(state)


def _finalize(state: Observed) -> Write | Outcome | Finalized:
    service = state.service
    effect = effect_of(service.spec.deletion_policy, service.metadata.annotations.get(ADOPT), service.status.client_id)
    if effect is Effect.DELETE:
        return state.failure or (Write("Deleted") if state.owned else Finalized(state.events))

    # Only a client that must be disabled is worth waiting for. A resource that never registered has none.
    disables = effect is Effect.DISABLE
    if state.failure:
        return state.failure if disables and service.status.client_id else Finalized(state.events)

    client = state.client
    if client is None or not state.owned or client.description in (retained_marker(service), disabled_marker(service)):
        return Finalized(state.events)

    if disables and client.enabled:
        return Write("Updated", {"enabled": False, "description": disabled_marker(service)})
    return Write("Updated", {"description": retained_marker(service)})


def _is_inherited(state: Observed, client: Client) -> bool:
    """Whether the client was retained for this resource, and differs from the spec only by the effects of the deletion.

    Other settings need consent, because they could give the grants to another workload, or enable a client that an
    administrator disabled.
    """
    effects = {
        retained_marker(state.service): {"description"},
        disabled_marker(state.service): {"description", "enabled"},
    }

    step = _converge(state)
    return isinstance(step, Write) and step.fields.keys() <= effects.get(client.description, set())


def _check_adoption(state: Observed, client: Client) -> Outcome | None:
    name = f"client {client.domain_id}/{client.provider_id}"
    if state.marked_by:
        fix = "to move it, first delete that resource with deletionPolicy Orphan"
        return Waiting("ClientNotOwned", f"{name} belongs to DelegatableService {state.marked_by}; {fix}", after=60)
    if client.token_endpoint_auth_method != _AUTH_METHODS[state.service.spec.auth_method]:
        fix = "recreate this resource with the other method or another name"
        return Stalled("AuthMethodMismatch", f"spec.authMethod: {name} uses {client.token_endpoint_auth_method}; {fix}")
    if _is_inherited(state, client):
        return None
    if state.service.metadata.annotations.get(ADOPT) != client.client_id:
        fix = f"to take it over, annotate this resource with {ADOPT}={client.client_id}"
        return Stalled("ClientNotOwned", f"{name} already exists; {fix}")
    return None


def _converge(state: Observed) -> Write | Outcome:
    spec = state.service.spec
    if missing := [name for name in spec.max_roles or () if name not in state.role_ids]:
        if state.client and state.owned and (removals := _removals(spec, state.client)):
            return Write("Updated", removals)
        return Failed("RoleNotFound", f"spec.maxRoles: no global role {missing[0]!r}; see `openstack role list`")
    desired = _desired(state)
    if state.client is None:
        identity = {"provider_id": spec.name, "token_endpoint_auth_method": _AUTH_METHODS[spec.auth_method]}
        return Write("Created", desired | identity)
    current = state.client.model_dump(mode="json")
    if changed := {name: value for name, value in desired.items() if current[name] != value}:
        if "delegation" in changed and spec.max_roles is None and state.client.unlimited_roles:
            del changed["delegation"]["max_role_ids"]  # even an empty ceiling would take admin from its grants
        return Write("Updated" if state.owned else "Adopted", changed)
    if held := held_change(state):
        return Stalled(CHANGE_HELD_BACK, held.message)
    return Done()


def _removals(spec: Spec, client: Client) -> JsonObject:
    """The changes that only remove access. Any other could give new access under a ceiling that was meant to shrink."""
    changes: JsonObject = {}

    remaining = sorted(set(client.spiffe_ids) & set(spec.spiffe_ids))
    if 0 < len(remaining) < len(client.spiffe_ids):  # the service refuses an empty list
        changes["spiffe_ids"] = remaining

    switched_off = [name for name in _SWITCHES if getattr(client.policy, name) and not getattr(spec, name)]
    if switched_off:
        changes["delegation"] = dict.fromkeys(switched_off, False)

    return changes


def _desired(state: Observed) -> JsonObject:
    """Every mutable field. PUT merges, so unset limits are explicit nulls."""
    spec = state.service.spec
    rate = spec.token_rate_limit or TokenRateLimit()
    grant_types = {SERVICE_GRANT: spec.service_grants, TOKEN_EXCHANGE: spec.on_behalf_of}
    return {
        "enabled": spec.enabled is not False and not stays_disabled(state),
        "description": marker(state.service.metadata.uid),
        "grant_types": sorted(name for name, allowed in grant_types.items() if allowed),
        "spiffe_ids": sorted(spec.spiffe_ids),
        "service_types": sorted(spec.service_types or ()),
        "delegation": {
            "display_name": spec.display_name or spec.name,
            "service_grants": spec.service_grants,
            "on_behalf_of": spec.on_behalf_of,
            "cross_domain": spec.cross_domain,
            "max_role_ids": sorted(state.role_ids[name] for name in spec.max_roles or ()),
            "max_grant_lifetime": spec.max_grant_lifetime_seconds,
            "max_operation_lifetime": spec.max_operation_lifetime_seconds,
            "max_grants_per_project": spec.max_grants_per_project,
            "token_rate_limit": {"burst": rate.burst, "per_minute": rate.per_minute},
            **kept_limits(state),
        },
    }
