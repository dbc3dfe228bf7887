"""Lock, unlock and delete the users whom Keystone created for an identity provider.

A disabled provider only stops new logins, so its users' application credentials would go on working. Disabling a user
would delete those credentials, so a lock instead requires a password, which a federated user does not have.

Deleting a provider deletes its users, but leaves their role assignments for whoever gets the same ID.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.backend.reconcile.roles.apply import for_each
from moorage.openstack.identity.client import Identity, NotFound
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.errors import Forbidden
from moorage.openstack.identity.requests import quoted
from moorage.runtime.spec import Event

from .observe_users import list_users, objects_by_id
from .state import FederationState

_LOCK: Final = {"multi_factor_auth_enabled": True, "multi_factor_auth_rules": [["password"]]}
_SAVED_OPTIONS: Final = "moorage_unlocked_options"
"""An extra attribute that only a locked user has, with the options to restore."""


async def lock(state: FederationState, identity: Identity, provider: str, protocols: Sequence[str]) -> list[Event]:
    patches: dict[str, JsonObject | None] = {}
    for user in await _created_users(state, identity, provider, protocols):
        if user.get("enabled", True) and not user.get(_SAVED_OPTIONS):
            saved = {name: (user.get("options") or {}).get(name) for name in _LOCK}
            patches[user["id"]] = {"options": _LOCK, _SAVED_OPTIONS: saved}

    return await _change(identity, patches, "locked")


async def unlock(state: FederationState, identity: Identity, provider: str, protocols: Sequence[str]) -> list[Event]:
    """Unlock the users, except those who were disabled meanwhile. Keystone would let them log in otherwise."""
    patches: dict[str, JsonObject | None] = {}
    for user in await _created_users(state, identity, provider, protocols):
        if user.get("enabled", True) and user.get(_SAVED_OPTIONS):
            patches[user["id"]] = {"options": user[_SAVED_OPTIONS], _SAVED_OPTIONS: None}

    return await _change(identity, patches, "unlocked")


async def delete(state: FederationState, identity: Identity, provider: str, protocol: str) -> list[Event]:
    users = await _created_users(state, identity, provider, [protocol])
    return await _change(identity, {user["id"]: None for user in users}, "deleted")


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


async def _change(identity: Identity, patches: Mapping[str, JsonObject | None], verb: str) -> list[Event]:
    """Patch each user, or delete those without a patch. A refusal is reported, and does not block the others."""
    changed: list[str] = []
    refused: list[str] = []

    async def change(id: str) -> None:
        patch = patches[id]
        method, body = ("PATCH", {"user": patch}) if patch else ("DELETE", None)
        try:
            await identity.call(method, f"/users/{quoted(id)}", body=body)
            changed.append(id)
        except Forbidden, NotFound:
            refused.append(id)

    if error := await for_each(patches, change):
        raise error

    events = [Event("Normal", "FederatedUsersChanged", f"{verb} federated users ({len(changed)})")] if changed else []
    if refused:
        message = f"federated users could not be {verb} ({len(refused)}), such as {min(refused)}"
        events.append(Event("Warning", "FederatedUsersChanged", message))
    return events
