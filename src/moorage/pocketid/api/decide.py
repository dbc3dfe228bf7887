"""Decision rules for an API.

This controller owns the permissions; the client controller grants them. Untrusted namespaces cannot adopt an API,
because they could then remove permissions that others use, open it to metadata-document clients or delete it.
"""

from collections.abc import Iterator
from dataclasses import replace
from operator import attrgetter
from typing import Final

from moorage.core.outcome import Outcome, Stalled
from moorage.pocketid.lifecycle.deletion import (
    before_deletion,
    delete_external,
    release,
)
from moorage.pocketid.lifecycle.rules import (
    PRECONDITIONS,
    Decision,
    Rule,
    authorized,
    first_untried_plan,
    record_binding,
    record_origin,
    supported,
    sync_finalizer,
    within_limits,
)
from moorage.pocketid.lifecycle.state import PatchStatus
from moorage.pocketid.rest.models import Api, Permission
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.tenancy.authorization import OwnershipProof, initial_name
from moorage.pocketid.types.api import CLIENT_FINALIZER, RESERVED_RESOURCE, Spec
from moorage.runtime.spec import Finalized

from .admission import limits
from .state import ApiState, Create, Plan, Rename, Revoke, SetCimdAccess, SetPermissions, SetSetting

OWNERSHIP: Final = OwnershipProof("API", "apiID", attrgetter("name"))


def decide(state: ApiState) -> Plan | Outcome | Finalized:
    rules = DELETION if state.resource.metadata.deletion_timestamp else RULES
    return first_untried_plan(rules, state)


def revoke_disallowed_grants(state: ApiState) -> Decision[Plan]:
    """Revoke here, because a client's owner could evade the client controller by deleting or unbinding the resource."""
    if state.owned is None:
        return None
    plans = [Revoke(state.owned.id, item.id) for item in state.disallowed]
    refused = {plan for plan, failure in state.failed if not failure.stops}
    return next((plan for plan in plans if plan not in refused), plans[0] if plans else None)


def resource_is_not_reserved(state: ApiState) -> Decision[Plan]:
    """Refuse a new API. An existing one only draws a warning, so that its clients keep working."""
    return Stalled(RESERVED_RESOURCE, state.reservation) if state.found is None and state.reservation else None


def api_exists(state: ApiState) -> Decision[Plan]:
    return Create(initial_name(state, state.name), state.audience) if state.found is None else None


def name_is_current(state: ApiState) -> Decision[Plan]:
    return None if state.found is None or state.found.name == state.name else Rename(state.found.id, state.name)


def permissions_are_exact(state: ApiState) -> Decision[Plan]:
    if state.found is None or _comparable(state.found.permissions) == state.permissions:
        return None
    return SetPermissions(state.found.id, state.permissions)


def cimd_access_is_current(state: ApiState) -> Decision[Plan]:
    """Set access for metadata-document clients once the permissions exist. An unset field is left alone."""
    api = state.found
    desired = state.resource.spec.cimd_access
    if api is None or desired is None or _comparable(api.permissions) != state.permissions:
        return None
    if (api.allow_cimd, _opened_keys(api)) == (desired, state.open_keys):
        return None
    return SetCimdAccess(api.id, desired, state.open_keys)


def signing_alg_is_current(state: ApiState) -> Decision[Plan]:
    api = state.found
    desired = state.resource.spec.access_token_signing_alg
    if api is None or desired is None or Feature.API_SIGNING_ALG in state.lacks:
        return None
    return None if api.access_token_signing_alg == desired else SetSetting(api.id, Feature.API_SIGNING_ALG, desired)


def exchange_client_is_current(state: ApiState) -> Decision[Plan]:
    """Record a client before it is set, because only a recorded one is ever removed."""
    api = state.found
    desired = state.exchange_client_id
    if api is None or desired is None:
        return None

    recorded = state.resource.status.exchange_client_ids or ()
    if desired not in recorded:
        return PatchStatus((("exchangeClientIDs", [*recorded, desired]),), "the client that is set next")
    return None if api.exchange_client_id == desired else SetSetting(api.id, Feature.TOKEN_EXCHANGE, desired)


def remove_undeclared_exchange_client(state: ApiState) -> Decision[Plan]:
    return _remove_recorded_exchange_client(state) if state.resource.spec.token_exchange is None else None


def _remove_recorded_exchange_client(state: ApiState) -> Decision[Plan]:
    api = state.found
    if api is None or api.exchange_client_id not in (state.resource.status.exchange_client_ids or ()):
        return None
    return SetSetting(api.id, Feature.TOKEN_EXCHANGE, "")


def exchange_client_is_found(state: ApiState) -> Decision[Plan]:
    return state.exchange_fault


def _newer_fields(spec: Spec) -> Iterator[tuple[str, Feature]]:
    if spec.access_token_signing_alg:
        yield "spec.accessTokenSigningAlg", Feature.API_SIGNING_ALG
    if spec.token_exchange:
        yield "spec.tokenExchange", Feature.TOKEN_EXCHANGE
    for index, item in enumerate(spec.permissions or ()):
        if item.icon:
            yield f"spec.permissions[{index}].icon", Feature.PERMISSION_ICON


def _opened_keys(api: Api) -> tuple[str, ...]:
    return tuple(sorted(item.key for item in api.permissions if item.allowed_for_cimd))


def _comparable(permissions: tuple[Permission, ...]) -> tuple[Permission, ...]:
    return tuple(
        sorted((replace(item, id="", allowed_for_cimd=False) for item in permissions), key=lambda item: item.key)
    )


def _access_entries(api: Api) -> Iterator[str]:
    """Describe the access that an API offers, for `status.adoptedWith`."""
    yield from (f"permission {item.key}" for item in api.permissions)
    if api.exchange_client_id:
        yield f"tokenExchange {api.exchange_client_id}"
    if api.allow_cimd:
        yield "cimdAccess"
        yield from (f"cimdAccess {item.key}" for item in api.permissions if item.allowed_for_cimd)


RULES: Final[tuple[Rule[ApiState, Plan], ...]] = (
    *PRECONDITIONS,
    authorized(OWNERSHIP.denial_reason),
    revoke_disallowed_grants,
    within_limits(limits),
    resource_is_not_reserved,
    record_binding("apiID", "exchangeClientIDs"),
    sync_finalizer(CLIENT_FINALIZER),
    api_exists,
    record_origin(OWNERSHIP.is_marked, _access_entries),
    name_is_current,
    permissions_are_exact,
    cimd_access_is_current,
    signing_alg_is_current,
    exchange_client_is_current,
    remove_undeclared_exchange_client,
    exchange_client_is_found,
    supported(_newer_fields),
)


def remove_added_cimd_access(state: ApiState) -> Decision[Plan]:
    api = state.found
    if api is None or not api.allow_cimd or not state.resource.spec.cimd_access:
        return None

    opened = _opened_keys(api)
    kept = tuple(key for key in opened if state.was_adopted_with(f"cimdAccess {key}"))
    was_open = state.was_adopted_with("cimdAccess")
    return None if was_open and kept == opened else SetCimdAccess(api.id, was_open, kept)


def remove_added_exchange_client(state: ApiState) -> Decision[Plan]:
    assert state.found is not None
    was_found = state.was_adopted_with(f"tokenExchange {state.found.exchange_client_id}")
    return None if was_found else _remove_recorded_exchange_client(state)


def remove_added_permissions(state: ApiState) -> Decision[Plan]:
    """Without a record of the adoption all permissions stay, because no manifest could restore their manual grants."""
    api = state.found
    status = state.resource.status
    if api is None or status.adopted_with is None:
        return None

    managed = {item.key for item in state.permissions} | {item.key for item in status.permissions or ()}
    added = {key for key in managed if not state.was_adopted_with(f"permission {key}")}
    kept = tuple(item for item in api.permissions if item.key not in added)
    return None if kept == api.permissions else SetPermissions(api.id, kept)


DELETION: Final[tuple[Rule[ApiState, Plan], ...]] = (
    *before_deletion(CLIENT_FINALIZER),
    *release(remove_added_cimd_access, remove_added_exchange_client, remove_added_permissions),
    delete_external,
)
