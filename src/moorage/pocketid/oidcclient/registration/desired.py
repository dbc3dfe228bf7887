"""Build a client's request bodies and detect drift.

Undeclared callback lists, kept restrictions and fields defined by a metadata document are left unchanged.
"""

from collections.abc import Mapping
from typing import Any, Final
from uuid import UUID, uuid5

from moorage.core.meta import JsonObject, Key
from moorage.pocketid.client_settings import SETTINGS
from moorage.pocketid.oidcclient.credentials.render import stored_client_id
from moorage.pocketid.oidcclient.credentials.state import Mode, mode_of
from moorage.pocketid.oidcclient.state import ClientState
from moorage.pocketid.rest.models import SHORT_NOTES, Client, nfc
from moorage.pocketid.rest.version import Feature, Support
from moorage.pocketid.tenancy.authorization import is_ownership_marker, marker_for_uid

from .identities import counterpart, held_with_keys, same_identities
from .kept_restrictions import API_NAMES, kept_restrictions, replay_protection_of

_ID_NAMESPACE: Final = UUID("6f1dc4f5-55c7-4c8e-9d53-7d2a6f0b9a41")
"""Must never change: derived IDs prove ownership."""
_EMPTY: Final[Mapping[str, Any]] = {
    "notes": "",
    "callbackURLs": [],
    "logoutCallbackURLs": [],
    **{setting.api_name: setting.empty for setting in SETTINGS},
}
"""Values implied by missing fields."""


def managed_fields(state: ClientState, client: Client | None = None) -> JsonObject:
    """Return the managed fields by JSON name. `client` is None for a create."""
    fields = _plain_settings(state, standard_only=False)
    if notes_fit(state):
        fields["notes"] = _notes(state)
    if state.groups.restricted is not None:
        fields["isGroupRestricted"] = state.groups.restricted
    if not state.is_document:
        fields |= _standard_fields(state, client)

    kept = {API_NAMES.get(item.name) for item in kept_restrictions(state, client)}
    return {name: value for name, value in fields.items() if name not in kept}


def _notes(state: ClientState) -> str:
    return nfc(state.client.spec.notes or state.client.spec.description or "")


def notes_fit(state: ClientState) -> bool:
    """Whether the server takes the notes. Otherwise it would refuse the whole update, even one that removes access."""
    return len(_notes(state)) <= SHORT_NOTES or supports(state, Feature.NOTES)


def _plain_settings(state: ClientState, *, standard_only: bool) -> JsonObject:
    spec = state.client.spec
    managed = (setting for setting in SETTINGS if setting.standard_only == standard_only and setting.is_managed(spec))
    return {
        setting.api_name: setting.value(spec)
        for setting in managed
        if setting.feature is None or supports(state, setting.feature)
    }


def _standard_fields(state: ClientState, client: Client | None) -> JsonObject:
    spec = state.client.spec
    own: JsonObject = {
        "name": nfc(state.display_name),
        "isPublic": spec.is_public,
        "pkceEnabled": spec.is_public or spec.pkce_enabled,
    }

    # Since 3.5 the server refuses a URL that is listed twice.
    if spec.callback_urls is not None:
        own["callbackURLs"] = list(dict.fromkeys(spec.callback_urls))
    if spec.logout_callback_urls is not None:
        own["logoutCallbackURLs"] = list(dict.fromkeys(spec.logout_callback_urls))

    own |= _plain_settings(state, standard_only=True)
    own["credentials"] = {"federatedIdentities": _identities(state, client)}
    return own


def _identities(state: ClientState, client: Client | None) -> list[JsonObject]:
    """Return the declared identities, keeping the server's version of any that is unresolved or cannot be sent."""
    existing = client.federated_identities if client else ()
    sent = []

    for index, identity in enumerate(state.identities.entries):
        if index in state.identities.unresolved:
            sent.append(counterpart(state.identities.entries, index, existing))
        else:
            sent.append(identity if sendable(state, identity) else _held(identity, client))

    kept = {item.name for item in kept_restrictions(state, client)}
    identities = [dict(item) for item in sent if item is not None]
    for identity in identities:
        if replay_protection_of(identity.get("issuer"), identity.get("subject")) in kept:
            identity["replayProtection"] = True

    return identities


def sendable(state: ClientState, identity: JsonObject) -> bool:
    """Whether a federated identity can safely be sent to this server.

    A server that drops `publicKeys` would trust the issuer's JWKS URL instead, so such identities are withheld.
    """
    return "publicKeys" not in identity or supports(state, Feature.PUBLIC_KEYS)


def _held(identity: JsonObject, client: Client | None) -> JsonObject | None:
    return None if client is None else held_with_keys(identity, client.federated_identities)


def unsent(state: ClientState) -> bool:
    """Whether a withheld identity differs from the server's."""
    held = ((item, _held(item, state.found)) for item in state.identities.entries if not sendable(state, item))
    return any(existing is None or not same_identities([item], [existing]) for item, existing in held)


def supports(state: ClientState, feature: Feature) -> bool:
    version = state.instance.version if state.instance else None
    if feature in state.unsupported:
        return False
    return version is None or version.supports(feature) is not Support.NO


def create_body(state: ClientState) -> JsonObject:
    """Build the body of the request that creates the client.

    Logos are omitted, since the server commits before downloading them. Pending groups restrict the client to nobody.
    """
    body = {"callbackURLs": [], "logoutCallbackURLs": [], **managed_fields(state), "name": initial_name(state)}
    if state.groups.restricted is None:
        body["isGroupRestricted"] = True

    assert state.instance is not None, "decide plans nothing without an instance"
    return body | {"id": state.client.spec.client_id or own_id(state) or next_id(state, state.instance.key)}


def next_id(state: ClientState, instance: Key) -> str:
    """Derive the ID of the next client to create, so that a late request cannot create a second one.

    It depends on the previous ID, because a client that replaces a deleted one must not inherit its ID.
    """
    previous = stored_client_id(state.client, state.credentials.live) or state.client.status.client_id or ""
    return str(uuid5(_ID_NAMESPACE, f"{state.client.metadata.uid} {instance} after {previous}"))


def own_id(state: ClientState) -> str | None:
    """Derive a client ID from the UID if ownership must be provable and none is declared.

    The proof survives a crash. It is needed in untrusted namespaces, during moves and with `storeClientSecret: false`.
    """
    if _needs_no_ownership_proof(state) or state.client.spec.client_id or state.instance is None:
        return None
    return derived_id(state.client.metadata.uid, state.instance.key)


def derived_id(uid: str, instance: Key) -> str:
    return str(uuid5(_ID_NAMESPACE, f"{uid} {instance}"))


def _needs_no_ownership_proof(state: ClientState) -> bool:
    return state.binding.trusted and mode_of(state.client) is not Mode.INITIAL_ONLY and not state.moving


def initial_name(state: ClientState) -> str:
    """Use the ownership marker if proof is needed and the ID is declared, since anyone could create that ID first."""
    by_id = state.client.spec.client_id is None or _needs_no_ownership_proof(state)
    return nfc(state.display_name) if by_id else marker_for_uid(state.client.metadata.uid)


def has_ownership_marker(state: ClientState, client: Client) -> bool:
    return is_ownership_marker(client.name, state.client.metadata.uid)


def differing(state: ClientState, client: Client) -> tuple[str, ...]:
    """Return the names of managed fields that differ on the server."""
    existing = {**_EMPTY, **{name: value for name, value in client.raw.items() if value is not None}}
    found = [name for name, value in managed_fields(state, client).items() if existing.get(name) != value]
    if "credentials" in found and same_identities(_identities(state, client), client.federated_identities):
        found.remove("credentials")
    return tuple(found)
