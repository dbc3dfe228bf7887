"""Name the effect that deleting a DelegatableService has on its client."""

from __future__ import annotations

from enum import Enum

from moorage.core.meta import JsonObject, text_at

from .types import ADOPT


class Effect(Enum):
    DELETE = "deletes the client in the delegation service, and with it every grant to that client"
    DISABLE = "disables the client in the delegation service, and keeps its grants"
    RELEASE = "leaves the client in the delegation service and its grants working"


def effect_of(policy: str, *, adopted: bool) -> Effect:
    if policy == "Delete":
        return Effect.DELETE
    if policy == "Orphan" or adopted:  # an adopted client worked before the resource existed
        return Effect.RELEASE
    return Effect.DISABLE


def describe_deletion(obj: JsonObject) -> str:
    """Describe the effect for a stored resource, or for a manifest, which has no status."""
    named = text_at(obj, "metadata", "annotations", ADOPT)
    adopted = bool(named) and text_at(obj, "status", "clientID") in ("", named)
    return effect_of(text_at(obj, "spec", "deletionPolicy"), adopted=adopted).value
