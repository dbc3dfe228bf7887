"""Prevent untrusted namespaces from adopting clients they did not create (ADR 0020).

An adopter can replace the secret, redirect callbacks and lift restrictions. A metadata-document client is shared by all
users of an application, so managing one always requires trust.
"""

from moorage.core.timestamps import format_timestamp
from moorage.pocketid.oidcclient.credentials import render
from moorage.pocketid.oidcclient.credentials.secrets import has_prefix_of
from moorage.pocketid.oidcclient.state import ClientState, Registration
from moorage.pocketid.rest.models import Client
from moorage.pocketid.tenancy.authorization import adoption_remedies, denial_message, is_ownership_marker
from moorage.pocketid.types.references import ALLOW_WEAKER

from .desired import has_ownership_marker, own_id
from .kept_restrictions import restrictions_of


def denial_reason(state: ClientState) -> str:
    """Explain why the namespace may not manage the client. Empty if it may."""
    found = state.found
    if state.instance is None or state.binding.trusted or state.created:
        return ""
    if found is not None and _is_ours(state, found):
        return ""
    if state.is_document:
        action = f"client {state.client.spec.client_id} would be managed for everybody who uses that application"
        return denial_message(action, state.key.namespace, state.instance.key)
    if found is None:
        return ""
    action = f"client {found.name!r} (id {found.id}) already exists and would be taken over"
    return denial_message(action, state.key.namespace, state.instance.key, adoption_remedies("clientID"))


def administrative_denial(state: ClientState) -> str:
    """Explain why the namespace may not edit a client that an administrator has given the built-in API."""
    if not state.is_administrative or state.instance is None:
        return ""
    action = "the client may use Pocket-ID's built-in API, so its settings decide who administers the server"
    return denial_message(action, state.key.namespace, state.instance.key)


def adopts(state: ClientState) -> bool:
    found = state.found
    return found is not None and state.adopted and not has_ownership_marker(state, found) and not denial_reason(state)


def weakened_settings(state: ClientState) -> list[str]:
    """List the fields that block adoption, each with the value that keeps the server's setting."""
    client = state.found
    # pocket-id-operator records the client ID but not the instance.
    first_adoption = state.adopted or state.client.status.instance is None
    if client is None or not first_adoption or state.annotations.get(ALLOW_WEAKER) == "true":
        return []
    if state.created or has_ownership_marker(state, client) or client.id == own_id(state):
        return []
    return [item.keeping_line for item in restrictions_of(state, client)]


def was_replaced(state: ClientState) -> bool:
    """Whether the recorded client was deleted and another was created with the same declared ID.

    This requires both unrecognized secrets and a changed name or URLs, since users also change either on an owned
    client. If the ID is unproven, anything without proof counts as replaced: the namespace chose the name and URLs.
    """
    found = state.found
    status = state.client.status
    if found is None or state.client.spec.client_id is None or is_proven(state, found, home=not state.moved):
        return False
    if state.is_unproven:
        return found.id == (
            state.move_record.client_id if state.moved and state.move_record is not None else state.known_id
        )
    if found.id != state.known_id or not _had_secrets(state, found) or _has_known_prefix(state, found):
        return False
    existing = found.raw
    saw = (status.name, status.callback_urls or (), status.logout_callback_urls or ())
    return saw != (
        found.name,
        tuple(existing.get("callbackURLs") or ()),
        tuple(existing.get("logoutCallbackURLs") or ()),
    )


def is_proven(state: ClientState, client: Client, *, home: bool) -> bool:
    """Whether the client has the ownership marker, or a secret with a recorded ID or creation time.

    Times count only on the bound instance (`home`).
    """
    if has_ownership_marker(state, client):
        return True

    status = state.client.status
    mark = status.client_secret
    times = {row.created for row in status.secrets or ()} if home else set()
    ids = {mark.id, mark.first} if mark is not None else set()
    if any(row.id in ids or format_timestamp(row.created_at) in times for row in client.secrets):
        return True

    history = render.stored(state.client, state.credentials.live, state.credentials.former).history
    return any(row.id == history.fingerprint.secret_id for row in client.secrets)


def _had_secrets(state: ClientState, found: Client) -> bool:
    """Whether unrecognized secrets are evidence of replacement.

    They are if the status recorded a current secret. In an untrusted namespace any secret is, unless the status still
    shows the marker name, in which case the operator may have created it since.
    """
    status = state.client.status
    if status.client_secret is not None and any(row.current for row in status.secrets or ()):
        return True
    settled = status.name is not None and not is_ownership_marker(status.name, state.client.metadata.uid)
    return not state.binding.trusted and settled and bool(found.secrets)


def _has_known_prefix(state: ClientState, found: Client) -> bool:
    """Whether a secret shares its prefix with the stored or declared value, which others cannot guess."""
    stored = render.stored(state.client, state.credentials.live, state.credentials.former)
    values = (stored.value, state.declared.value if state.declared else None)
    return any(has_prefix_of(value, row) for value in values if value for row in found.secrets)


def _is_ours(state: ClientState, found: Client) -> bool:
    if state.replaced:
        return False
    if (
        found.id == state.known_id
        or found.id == own_id(state)
        or has_ownership_marker(state, found)
        or (state.move_record is not None and found.id == state.move_record.client_id)
    ):
        return True
    return any(_matches_registration(state, registration, found) for registration in state.registrations)


def _matches_registration(state: ClientState, registration: Registration, found: Client) -> bool:
    """Whether this is the client recorded on a trusted previous instance, by address or by a known secret.

    Trust is required because anyone who can create an instance can give it any address.
    """
    if (
        not registration.home
        or not registration.trusted_by_target
        or state.instance is None
        or found.id != registration.id
    ):
        return False
    same = registration.instance.url.rstrip("/") == state.instance.url and not registration.unproven
    return same or is_proven(state, found, home=True)
