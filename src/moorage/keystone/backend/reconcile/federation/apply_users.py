"""Disable, enable and delete the users whom Keystone created for an identity provider.

A disabled provider only stops new logins, so its users' tokens and application credentials would go on working.
Deleting a provider deletes its users, but leaves their role assignments for whoever gets the same ID.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone import multi_factor
from moorage.keystone.backend.reconcile.roles.apply import for_each
from moorage.openstack.identity.client import Identity, NotFound
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.errors import Forbidden
from moorage.openstack.identity.requests import quoted
from moorage.runtime.spec import Event

from .observe_users import list_users, objects_by_id
from .state import FederationState

_DISABLED_WITH: Final = "moorage_disabled_with"
"""An extra attribute of a user. It names the provider, so that users whom someone else disabled stay disabled."""


async def disable(state: FederationState, identity: Identity, provider: str, protocols: Sequence[str]) -> list[Event]:
    users = [user for user in await _created_users(state, identity, provider, protocols) if user.get("enabled", True)]
    return await _change(identity, users, "disabled", {"enabled": False, _DISABLED_WITH: provider})


async def enable(state: FederationState, identity: Identity, provider: str, protocols: Sequence[str]) -> list[Event]:
    found = await _created_users(state, identity, provider, protocols)
    users = [user for user in found if user.get(_DISABLED_WITH) == provider and not _was_offboarded(user)]
    return await _change(identity, users, "enabled", {"enabled": True, _DISABLED_WITH: None})


async def delete(state: FederationState, identity: Identity, provider: str, protocol: str) -> list[Event]:
    return await _change(identity, await _created_users(state, identity, provider, [protocol]), "deleted", None)


def _was_offboarded(user: JsonObject) -> bool:
    """Offboarding locks a federated user out by requiring a password, which they do not have."""
    return multi_factor.rules_in_effect(user) == (("password",),)


async def _created_users(
    state: FederationState, identity: Identity, provider: str, protocols: Sequence[str]
) -> list[JsonObject]:
    """List the users of these protocols, except for local users who are only linked to the provider."""
    assert state.objects is not None, "a plan follows a lookup"
    rules = [rule for rules in state.objects.mappings.values() for rule in rules]
    domains = await objects_by_id(identity, "domains")

    found: dict[str, JsonObject] = {}
    for protocol in protocols:
        listed = await list_users(identity, state.objects.providers[provider], rules, domains, protocol_id=protocol)
        found |= {user["id"]: user for user in listed if is_mapped_id(user["id"])}
    return list(found.values())


async def _change(identity: Identity, users: Iterable[JsonObject], verb: str, patch: JsonObject | None) -> list[Event]:
    """Patch or delete each user. One whom Keystone refuses to change is reported, and does not block the others."""
    changed: list[str] = []
    refused: list[str] = []

    async def change(user: JsonObject) -> None:
        path = f"/users/{quoted(user['id'])}"
        try:
            await (identity.call("PATCH", path, body={"user": patch}) if patch else identity.call("DELETE", path))
            changed.append(user["id"])
        except (Forbidden, NotFound):
            refused.append(user["id"])

    if error := await for_each(users, change):
        raise error

    events = [Event("Normal", "FederatedUsersChanged", f"{verb} federated users ({len(changed)})")] if changed else []
    if refused:
        message = f"federated users could not be {verb} ({len(refused)}), such as {min(refused)}"
        events.append(Event("Warning", "FederatedUsersChanged", message))
    return events
