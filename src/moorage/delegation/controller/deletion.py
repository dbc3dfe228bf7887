"""Name the effect that deleting a DelegatableService has on its client."""

from enum import Enum

from moorage.core.meta import JsonObject, text_at

from .types import ADOPT


class Effect(Enum):
    DELETE = "deletes the client in the delegation service, and with it every grant to that client"
    DISABLE = "disables the client in the delegation service, and keeps its grants"
    RELEASE = "leaves the client in the delegation service and its grants working"


def effect_of(policy: str, adopted_id: str | None, client_id: str | None) -> Effect:
    """`adopted_id` is the value of the adopt annotation, and `client_id` the ID in the status, if there is one."""
    if policy == "Delete":
        return Effect.DELETE

    is_adopted = bool(adopted_id) and (not client_id or client_id == adopted_id)
    if policy == "Orphan" or is_adopted:  # an adopted client worked before the resource existed
        return Effect.RELEASE
    return Effect.DISABLE


def describe_deletion(obj: JsonObject) -> str:
    adopted_id = text_at(obj, "metadata", "annotations", ADOPT)
    return effect_of(text_at(obj, "spec", "deletionPolicy"), adopted_id, text_at(obj, "status", "clientID")).value
