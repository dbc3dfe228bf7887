"""Decision rules for a client whose namespace the instance no longer allows.

Only the part of an edit that removes access is applied. Each part fails independently.
"""

from collections.abc import Iterator
from typing import Any, Final

from moorage.pocketid.client_settings import PROTECTIONS
from moorage.pocketid.rest.models import Access, Client

from .features.decide import desired_access, revoke_undeclared_grants
from .plans import Part, SetGrant, SetGroups, UpdateClient
from .registration.desired import managed_fields
from .registration.identities import same_identities
from .rule import Decision, Rule, stop_on_failure
from .state import ClientState

_URL_LISTS: Final = ("callbackURLs", "logoutCallbackURLs")


def narrow_groups(state: ClientState) -> Decision:
    """Remove groups from a restricted client. An open one admits everyone, so any group narrows its access."""
    client = state.found
    if client is None or client.group_ids is None:
        return None

    desired = state.groups.desired_for(client)
    if desired is None:
        return None

    narrowed = desired & client.group_ids if client.is_group_restricted else desired
    plan = SetGroups(tuple(sorted(narrowed)))
    return None if narrowed == client.group_ids or plan in state.done else plan


def narrow_settings(state: ClientState) -> Decision:
    client = state.found
    if client is None or any(isinstance(plan, UpdateClient) for plan in state.done):
        return None

    changes = dict(_stricter_settings(state, client))
    return UpdateClient(changes) if changes else None


def _stricter_settings(state: ClientState, client: Client) -> Iterator[tuple[str, Any]]:
    desired = managed_fields(state, client)

    has_its_groups = client.group_ids == frozenset(state.groups.ids)
    if state.groups.restricted and has_its_groups and not client.is_group_restricted:
        yield "isGroupRestricted", True

    for setting in PROTECTIONS:
        name = setting.api_name
        if name in desired and setting.is_stricter(desired[name], client.raw.get(name)):
            yield name, desired[name]

    for name in _URL_LISTS:
        urls = client.raw.get(name) or []
        kept_urls = [url for url in urls if name not in desired or url in desired[name]]
        if kept_urls != urls:
            yield name, list(dict.fromkeys(kept_urls))

    if "credentials" in desired:
        declared = desired["credentials"]["federatedIdentities"]
        existing = client.federated_identities
        kept = [item for item in existing if any(same_identities([other], [item]) for other in declared)]
        if len(kept) < len(existing):
            yield "credentials", {"federatedIdentities": kept}


def narrow_grants(state: ClientState) -> Decision:
    if not isinstance(state.apis.grants, tuple):
        return None

    desired = desired_access(state)
    for grant in state.apis.grants:
        narrowed = _common_access(grant.access, desired.get(grant.api.id, grant.access))
        plan = SetGrant(grant.api.id, narrowed)
        if narrowed != grant.access and plan not in state.done:
            return plan

    return revoke_undeclared_grants(state)


def _common_access(one: Access, other: Access) -> Access:
    return Access(
        one.user_delegated and other.user_delegated,
        one.client and other.client,
        one.user_delegated_permissions & other.user_delegated_permissions,
        one.client_permissions & other.client_permissions,
    )


WITHDRAWN_PARTS: Final[tuple[tuple[Rule, ...], ...]] = (
    (stop_on_failure(Part.GROUPS), narrow_groups),
    (stop_on_failure(Part.CONFIG), narrow_settings),
    (stop_on_failure(Part.ACCESS), narrow_grants),
)
