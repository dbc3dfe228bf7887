"""What a namespace that only uses an instance may not have: what is at the server already, whoever made it.

Enters: a snapshot. Leaves: one sentence why it may not, with the ways out, or nothing. Pure. Who takes over a group lets people into every client
that is restricted to it; who takes over an API deletes permissions that others use, and in the end the API. Groups and APIs have ids that the
server draws, so one that we made is known by its birthmark until its id stands in the status: a crash between the two loses nothing.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from moorage.core.meta import Key
from moorage.pocketid.lifecycle.state import ExternalResourceState

_MARKER_NAMESPACE: Final = uuid.UUID("2b0f6a52-7f0e-4a57-9c1d-3a1c6f1f7d04")
"""Space of the birthmarks; any constant would do."""
_LENGTH: Final = 36
"""Characters of a birthmark."""


@dataclass(frozen=True, slots=True)
class OwnershipProof:
    """How a counterpart is known as ours from its making on.

    Args:
        word: what it is, in sentences.
        field: where the status keeps its id.
        called: what people read of it, which may be changed at any time: the place of the birthmark.
    """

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


def deny_if_untrusted(state: ExternalResourceState[Any, Any], asked: str, further: str = "") -> str:
    """Why the namespace of a resource may not have what is asked of its instance, with the ways out; "" where the instance trusts it."""
    instance = state.binding.instance
    if instance is None or state.binding.trusted:
        return ""
    return denial_message(asked, state.resource.metadata.namespace, Key(instance.namespace, instance.name), further)


def denial_message(asked: str, namespace: str, instance: Key, further: str = "") -> str:
    """What is asked, which namespace may not have it, and the ways out."""
    return (
        f"{asked}, which is not permitted for namespace {namespace}: {further}declare it in namespace"
        f" {instance.namespace}, or add {namespace} to spec.adminNamespaces of PocketIDInstance {instance}"
    )


def adoption_remedies(field: str) -> str:
    """The ways out where something is there: one for what was made here before, and the status is lost, or the resource was deleted and it stayed."""
    return (
        "choose another name, have the existing object deleted in Pocket-ID, have its id written to"
        f" status.{field} (kubectl edit --subresource=status) if this namespace created it, "
    )


def initial_name(state: ExternalResourceState[Any, Any], declared: str) -> str:
    """What people read of a counterpart that is created now: its birthmark, where ours must be told from those of others."""
    return declared if state.binding.trusted else ownership_marker(state)


def ownership_marker(state: ExternalResourceState[Any, Any]) -> str:
    """What only this resource calls anything."""
    return marker_for_uid(state.resource.metadata.uid)


def marker_for_uid(uid: str) -> str:
    """It follows from the uid of a resource: nobody else calls anything so."""
    return str(uuid.uuid5(_MARKER_NAMESPACE, uid))


def is_ownership_marker(text: str, uid: str) -> bool:
    """Whether it is that of a resource; nearly nothing is as long as one, so one is seldom drawn."""
    return len(text) == _LENGTH and text == marker_for_uid(uid)
