"""End the access of the users whom Keystone created for an identity provider, and give it back.

A disabled provider only stops new logins. Disabling a user would delete their application credentials, and would look
the same as an offboarding. So the users stay enabled, and lose their access in two ways:

- A lock requires a password, which a federated user does not have. Keystone checks it only at a login.
- Their roles and group memberships are withdrawn. That stops trusts, EC2 keys and the delegation service's grants.

Deleting a provider deletes its users, but leaves their role assignments for whoever gets the same ID.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import Final, NamedTuple
from urllib.parse import unquote

from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject
from moorage.keystone.backend.reconcile.roles.apply import for_each
from moorage.keystone.mapping.direct_roles import by_real_id, role_holders
from moorage.keystone.roles.last_administrator import essential_holders
from moorage.openstack.identity.access import role_path, scope_in
from moorage.openstack.identity.client import Identity, NotFound
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.errors import Forbidden
from moorage.openstack.identity.requests import quoted
from moorage.runtime.spec import Event

from .observe_users import keys_through_trusts, lasting_memberships, list_users, objects_by_id, served_by_others
from .state import FederationState
from .withdrawal_records import Record, Withdrawal, delete_record, store_records

_LOCK: Final = {"multi_factor_auth_enabled": True, "multi_factor_auth_rules": [["password"]]}
_SAVED_OPTIONS: Final = "moorage_unlocked_options"
"""An extra attribute that only a locked user has, with the options to restore."""
_CHANGED: Final = "FederatedUsersChanged"
_RETAINED: Final = "RoleRetained"

type Users = Mapping[str, JsonObject]
"""By ID."""


class Leavers(NamedTuple):
    """The users who lose their access, and the paths of their roles and memberships.

    `spared` has the reason for each user who must keep their access.
    """

    users: Users
    paths: frozenset[str] = frozenset()
    spared: Sequence[str] = ()


async def created_users(state: FederationState, identity: Identity, provider: str, protocols: Sequence[str]) -> Users:
    """List the users of these protocols, except for local users who are only linked to the provider."""
    assert state.objects is not None, "a plan follows a lookup"
    rules = [*state.desired_objects.rules, *(rule for rules in state.objects.mappings.values() for rule in rules)]
    domains = await objects_by_id(identity, "domains")

    found: dict[str, JsonObject] = {}
    for protocol in protocols:
        listed = await list_users(identity, state.objects.providers[provider], rules, domains, protocol_id=protocol)
        found |= {user["id"]: user for user in listed if is_mapped_id(user["id"])}
    return found


async def _own_users(state: FederationState, identity: Identity, provider: str, protocols: Sequence[str]) -> Users:
    """List the created users who cannot log in through any other provider or protocol."""
    users = await created_users(state, identity, provider, protocols)
    served = await served_by_others(identity, users, provider, protocols)
    return {id: user for id, user in users.items() if id not in served}


async def find_leavers(state: FederationState, identity: Identity, provider: str, protocols: Sequence[str]) -> Leavers:
    """Find what to withdraw. A disabled user keeps their roles, which are of no use to them."""
    users = await _own_users(state, identity, provider, protocols)
    if not users:
        return Leavers(users)

    assignments = await identity.access.assignments()
    enabled = _enabled(users)
    enabled |= role_holders(list(enabled.values()), assignments)
    groups = await lasting_memberships(identity, enabled.keys(), assignments)

    spared = await essential_holders(identity, {id: groups.get(id, ()) for id in enabled}, assignments)
    leaving = enabled.keys() - spared.keys()

    paths = {f"/groups/{quoted(group)}/users/{quoted(id)}" for id in leaving for group in groups.get(id, ())}
    for item in assignments:
        if "user" in item and item["user"]["id"] in leaving:
            paths.add(role_path("user", item["user"]["id"], item["role"]["id"], scope_in(item["scope"])))

    reasons = [f"user {enabled[id]['name']} keeps their access, because {why}" for id, why in sorted(spared.items())]
    return Leavers({id: user for id, user in users.items() if id not in spared}, frozenset(paths), reasons)


async def withdraw(
    identity: Identity, leavers: Leavers, withdrawal: Withdrawal, records: Sequence[Record]
) -> list[Event]:
    """Record the roles and memberships that `records` lack, and then revoke them all."""
    recorded = {path for record in records for path in record.paths}
    await store_records(identity, withdrawal, leavers.paths - recorded)

    sent = await _send(identity, "DELETE", dict.fromkeys(sorted(leavers.paths)))
    events = _counted("withdrew roles and group memberships of federated users", sent.done)
    events += (Event("Warning", _RETAINED, reason) for reason in leavers.spared)
    if sent.refused:
        events.append(Event("Warning", _RETAINED, f"Keystone refused to revoke {join_limited(sent.refused, 5)}"))

    return events + await _delete_keys_through_trusts(identity, leavers.users)


async def _delete_keys_through_trusts(identity: Identity, users: Users) -> list[Event]:
    """Delete the EC2 keys that have the roles of another user's trust, since nothing can suspend them."""
    try:
        keys = await keys_through_trusts(identity, users.keys())
    except Forbidden as error:  # newer releases show no trusts to an application credential
        message = f"EC2 keys that federated users created through another user's trust may still work: {error}"
        return [Event("Warning", _CHANGED, message)]

    sent = await _send(identity, "DELETE", {f"/credentials/{quoted(id)}": None for id in keys})
    events = _counted("deleted EC2 keys that federated users created through another user's trust", sent.done)
    if sent.refused:
        events.append(Event("Warning", _RETAINED, f"Keystone refused to delete {join_limited(sent.refused, 5)}"))
    return events


async def restore(identity: Identity, users: Users, records: Sequence[Record]) -> list[Event]:
    """Give the recorded roles back to the users who are still enabled, and delete the records."""
    holders = {_user_at(path) for record in records for path in record.paths}
    returning = by_real_id(list(_enabled(users).values()), holders)

    restored: list[str] = []
    refused: list[str] = []
    for record in records:
        sent = await _send(identity, "PUT", {path: None for path in record.paths if _user_at(path) in returning})
        restored += sent.done
        refused += sent.refused
        await delete_record(identity, record)

    events = _counted("restored roles and group memberships of federated users", restored)
    events += _counted("restored nothing for disabled or deleted users", holders - returning.keys())
    if refused:
        events.append(Event("Warning", _CHANGED, f"Keystone refused to restore {join_limited(refused, 5)}"))
    return events


def _user_at(path: str) -> str:
    return unquote(path.partition("/users/")[2].partition("/")[0])


async def lock(identity: Identity, users: Users) -> list[Event]:
    patches: dict[str, JsonObject | None] = {}
    for id, user in _enabled(users).items():
        if not user.get(_SAVED_OPTIONS):
            saved = {name: (user.get("options") or {}).get(name) for name in _LOCK}
            patches[id] = {"user": {"options": _LOCK, _SAVED_OPTIONS: saved}}

    return await _change(identity, "PATCH", patches, "locked")


async def unlock(identity: Identity, users: Users) -> list[Event]:
    """Unlock the users, except those who were disabled meanwhile. Keystone would let them log in otherwise."""
    patches: dict[str, JsonObject | None] = {}
    for id, user in _enabled(users).items():
        if user.get(_SAVED_OPTIONS):
            patches[id] = {"user": {"options": user[_SAVED_OPTIONS], _SAVED_OPTIONS: None}}

    return await _change(identity, "PATCH", patches, "unlocked")


async def delete(state: FederationState, identity: Identity, provider: str, protocol: str) -> list[Event]:
    users = await _own_users(state, identity, provider, [protocol])
    return await _change(identity, "DELETE", dict.fromkeys(users), "deleted")


def _enabled(users: Users) -> dict[str, JsonObject]:
    return {id: user for id, user in users.items() if user.get("enabled", True)}


async def _change(identity: Identity, method: str, bodies: Mapping[str, JsonObject | None], verb: str) -> list[Event]:
    sent = await _send(identity, method, {f"/users/{quoted(id)}": body for id, body in bodies.items()})

    events = _counted(f"{verb} federated users", sent.done)
    if failed := [*sent.refused, *sent.missing]:
        message = f"federated users could not be {verb} ({len(failed)}), such as {_user_at(min(failed))}"
        events.append(Event("Warning", _CHANGED, message))
    return events


class _Sent(NamedTuple):
    """Paths, by the result of their request."""

    done: list[str]
    missing: list[str]
    refused: list[str]


async def _send(identity: Identity, method: str, bodies: Mapping[str, JsonObject | None]) -> _Sent:
    """Send a request to each path. A refusal does not block the others, and any other error is raised."""
    sent = _Sent([], [], [])

    async def send(path: str) -> None:
        try:
            await identity.call(method, path, body=bodies[path])
            sent.done.append(path)
        except NotFound:
            sent.missing.append(path)
        except Forbidden:
            sent.refused.append(path)

    if error := await for_each(bodies, send):
        raise error

    sent.refused.sort()
    return sent


def _counted(what: str, items: Collection[str]) -> list[Event]:
    return [Event("Normal", _CHANGED, f"{what} ({len(items)})")] if items else []
