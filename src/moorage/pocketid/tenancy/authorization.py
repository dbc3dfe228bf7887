"""Prevent untrusted namespaces from adopting objects they did not create.

Adopting a group, even an empty one, gives access to every client restricted to it. Because the server assigns IDs, a
new object carries an ownership marker, a temporary name derived from the resource's UID, until its ID is in the status.
A crash in between therefore loses nothing.
"""

import uuid
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from moorage.core.meta import Key
from moorage.pocketid.lifecycle.state import ExternalResourceState

_MARKER_NAMESPACE: Final = uuid.UUID("2b0f6a52-7f0e-4a57-9c1d-3a1c6f1f7d04")
"""Must never change: markers prove ownership."""
_LENGTH: Final = 36


@dataclass(frozen=True, slots=True)
class OwnershipProof:
    """How a kind proves ownership. `field` is its status ID field, and `marker_field` reads the marked name."""

    noun: str
    field: str
    marker_field: Callable[[Any], str]

    def is_marked(self, state: ExternalResourceState[Any, Any]) -> bool:
        """Whether the object found carries this resource's ownership marker."""
        return state.found is not None and is_ownership_marker(
            self.marker_field(state.found), state.resource.metadata.uid
        )

    def denial_reason(self, state: ExternalResourceState[Any, Any]) -> str:
        """Explain why the namespace may not adopt the object found. Empty if it may."""
        found = state.found
        if found is None or found.id == state.known_id or self.is_marked(state):
            return ""
        action = f"{self.noun} {found.name!r} already exists and would be taken over"
        return deny_if_untrusted(state, action, adoption_remedies(self.field))


def deny_if_untrusted(state: ExternalResourceState[Any, Any], action: str, further: str = "") -> str:
    """Return a denial message for the action, or an empty string if the namespace is trusted."""
    instance = state.binding.instance
    if instance is None or state.binding.trusted:
        return ""
    return denial_message(action, state.resource.metadata.namespace, Key(instance.namespace, instance.name), further)


def denial_message(action: str, namespace: str, instance: Key, further: str = "") -> str:
    return (
        f"{action}, which is not permitted for namespace {namespace}: {further}declare it in namespace"
        f" {instance.namespace}, or add {namespace} to spec.adminNamespaces of PocketIDInstance {instance}"
    )


def adoption_remedies(field: str) -> str:
    return (
        "choose another name, have the existing object deleted in Pocket-ID, have its id written to"
        f" status.{field} (kubectl edit --subresource=status) if this namespace created it, "
    )


def initial_name(state: ExternalResourceState[Any, Any], declared: str) -> str:
    """Return the name to create an object with: the marker in an untrusted namespace."""
    return declared if state.binding.trusted else ownership_marker(state)


def ownership_marker(state: ExternalResourceState[Any, Any]) -> str:
    return marker_for_uid(state.resource.metadata.uid)


def marker_for_uid(uid: str) -> str:
    return str(uuid.uuid5(_MARKER_NAMESPACE, uid))


def is_ownership_marker(text: str, uid: str) -> bool:
    """Check the length first, to avoid hashing for ordinary names."""
    return len(text) == _LENGTH and text == marker_for_uid(uid)
