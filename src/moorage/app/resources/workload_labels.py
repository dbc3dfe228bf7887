"""Find the resource that a workload, pod or volume belongs to, also if it has no owner reference."""

from typing import Final

from moorage.core.meta import JsonObject, Key, key_of, text_at
from moorage.runtime.pruning import INSTANCE

_NAME: Final = "app.kubernetes.io/name"
_KINDS: Final = {"keystone": "Keystone", "cinder": "Cinder", "pocket-id": "PocketIDInstance"}
KINDS_WITH_PODS: Final = tuple(_KINDS.values())


def labelled_owner(obj: JsonObject) -> tuple[str, Key]:
    """Return the kind and key that the labels name. Other tools use them too, so that resource may not exist."""
    kind = _KINDS.get(text_at(obj, "metadata", "labels", _NAME), "")
    return kind, Key(key_of(obj).namespace, text_at(obj, "metadata", "labels", INSTANCE))


def is_from_chart(obj: JsonObject) -> bool:
    """Whether the object belongs to the operator or the delegation service."""
    return text_at(obj, "metadata", "labels", _NAME) == "moorage"
