"""The client as it is declared, in the server's own words, and what of it differs from what the server has.

Enters: a snapshot. Leaves: members of the write DTO, the body of a create, the body of an update (the server's own object with what is
declared in it). Pure. Callback lists that are not declared are the server's; members of a metadata document are never touched.
Source: spec/pocketid.md 3.6, 3.8, 3.15, 4.2, 4.12; decisions, Pocket-ID 1 and 2.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final
from uuid import UUID, uuid5

from moorage.core.meta import JsonObject, Key
from moorage.pocketid.oidcclient.credentials.state import Mode, mode_of
from moorage.pocketid.oidcclient.state import ClientState, Fault
from moorage.pocketid.rest.models import Client, nfc
from moorage.pocketid.rest.version import Feature, Support
from moorage.pocketid.tenancy.authorization import is_ownership_marker, marker_for_uid

from .identities import held_with_keys, same_identities

_ID_NAMESPACE: Final = UUID("6f1dc4f5-55c7-4c8e-9d53-7d2a6f0b9a41")
"""The name space of ids that are drawn by us; any constant would do."""
_EMPTY: Final[Mapping[str, Any]] = {
    "description": "",
    "callbackURLs": [],
    "logoutCallbackURLs": [],
    "backchannelLogoutURL": "",
    "launchURL": None,
}
"""What an absent member means."""


def managed_fields(state: ClientState, client: Client | None = None) -> JsonObject:
    """The members of a write that are managed, by their JSON names; a client of a metadata document has fewer.

    Args:
        client: as the server has it; None when it is made.
    """
    spec = state.client.spec
    shared: JsonObject = {
        "description": nfc(spec.description or ""),
        "launchURL": spec.launch_url,
        "requiresReauthentication": spec.requires_reauthentication,
        "requiresPushedAuthorizationRequests": spec.requires_pushed_authorization_requests,
        "skipConsent": spec.skip_consent,
        "accessTokenDurationMinutes": spec.access_token_duration_minutes,
        "refreshTokenDurationMinutes": spec.refresh_token_duration_minutes,
    }
    if state.groups.restricted is not None:
        shared["isGroupRestricted"] = state.groups.restricted
    if state.is_document:
        return shared
    return shared | _standard_fields(state, client)


def _standard_fields(state: ClientState, client: Client | None) -> JsonObject:
    """What a client has that no document defines."""
    spec = state.client.spec
    own: JsonObject = {
        "name": nfc(state.display_name),
        "isPublic": spec.is_public,
        "pkceEnabled": spec.is_public or spec.pkce_enabled,
    }
    if spec.callback_urls is not None:
        own["callbackURLs"] = list(spec.callback_urls)
    if spec.logout_callback_urls is not None:
        own["logoutCallbackURLs"] = list(spec.logout_callback_urls)
    if supports(state, Feature.BACKCHANNEL_LOGOUT):
        own["backchannelLogoutURL"] = spec.backchannel_logout_url or ""
    if not isinstance(state.identities, Fault):
        own["credentials"] = {"federatedIdentities": _identities(state, client)}
    return own


def _identities(state: ClientState, client: Client | None) -> list[JsonObject]:
    """Those that can be sent, and what the server holds of the others; none while their keys cannot be read."""
    known = () if isinstance(state.identities, Fault) else state.identities
    sent = (item if sendable(state, item) else _held(item, client) for item in known)
    return [dict(item) for item in sent if item is not None]


def sendable(state: ClientState, identity: JsonObject) -> bool:
    """A server that drops the keys would trust the issuer's own address in their place: such an identity is not sent, unless it is there with keys."""
    return "publicKeys" not in identity or supports(state, Feature.PUBLIC_KEYS)


def _held(identity: JsonObject, client: Client | None) -> JsonObject | None:
    return None if client is None else held_with_keys(identity, client.federated_identities)


def unsent(state: ClientState) -> bool:
    """Whether an identity is not at the server as it is declared, because it cannot be sent."""
    known = () if isinstance(state.identities, Fault) else state.identities
    held = ((item, _held(item, state.found)) for item in known if not sendable(state, item))
    return any(there is None or not same_identities([item], [there]) for item, there in held)


def supports(state: ClientState, feature: Feature) -> bool:
    """Whether it is worth sending: the version has it, or does not tell and nothing was dropped so far."""
    version = state.instance.version if state.instance else None
    if feature in state.unsupported:
        return False
    return version is None or version.supports(feature) is not Support.NO


def create_body(state: ClientState) -> JsonObject:
    """A create: everything that is declared; without a logo, since the server commits before it downloads one.

    A group that is still to come closes the client to everybody until it is there.
    """
    body = {"callbackURLs": [], "logoutCallbackURLs": [], **managed_fields(state), "name": initial_name(state)}
    if state.groups.restricted is None:
        body["isGroupRestricted"] = True
    id = state.client.spec.client_id or own_id(state)
    return body | ({"id": id} if id else {})


def own_id(state: ClientState) -> str | None:
    """The id of a client that must be known as ours, when the resource declares none; else None, and Pocket-ID draws one.

    It is drawn from the uid of the resource, so that a client that is found under it was made by us, whatever became of the pass that made it:
    only then a first secret that is never replaced is ours to make, and a namespace that the instance does not trust may have the client, and one
    that was made on the way to another instance can be told from others when the way ends elsewhere.
    """
    if _needs_no_ownership_proof(state) or state.client.spec.client_id or state.instance is None:
        return None
    return derived_id(state.client.metadata.uid, state.instance.key)


def derived_id(uid: str, instance: Key) -> str:
    """The id that we draw for the client of a resource at an instance."""
    return str(uuid5(_ID_NAMESPACE, f"{uid} {instance}"))


def _needs_no_ownership_proof(state: ClientState) -> bool:
    """Whether nothing depends on who made the client that is made now."""
    return state.binding.trusted and mode_of(state.client) is not Mode.KEPT and not state.moving


def initial_name(state: ClientState) -> str:
    """The name that a client is made under: its birthmark, where it must be known as ours and its id was chosen by a person.

    Anybody may make a client of a chosen id while our create waits, is refused or goes unanswered; nobody else calls one so.
    """
    by_id = state.client.spec.client_id is None or _needs_no_ownership_proof(state)
    return nfc(state.display_name) if by_id else marker_for_uid(state.client.metadata.uid)


def has_ownership_marker(state: ClientState, client: Client) -> bool:
    """Whether it has the name that only we make a client under; it gets the declared one once the status has its id."""
    return is_ownership_marker(client.name, state.client.metadata.uid)


def differing(state: ClientState, client: Client) -> tuple[str, ...]:
    """Names of managed members that the server has otherwise."""
    there = {**_EMPTY, **{name: value for name, value in client.raw.items() if value is not None}}
    found = [name for name, value in managed_fields(state, client).items() if there.get(name) != value]
    if "credentials" in found and same_identities(_identities(state, client), client.federated_identities):
        found.remove("credentials")
    return tuple(found)


def update_body(state: ClientState, client: Client) -> JsonObject:
    """The server's own object with what is declared in it; identities go into the credentials that are there."""
    managed = managed_fields(state, client)
    credentials = managed.pop("credentials", None)
    body = client.body(managed)
    if credentials is not None:
        body["credentials"] = {**(body.get("credentials") or {}), **credentials}
    return body
