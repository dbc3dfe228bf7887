"""Let a client tell a fresh status from a stale one after a change that leaves the generation as it is.

The client sets an annotation. The first reconcile that starts afterwards copies its value to the status, as in Flux.
"""

from typing import Final

from .meta import JsonObject, annotations_of, status_of

RECONCILE_AT: Final = "moorage.internal/reconcile-at"
"""Unlike the probe-at annotation, this does not retry a refused password."""
_HANDLED: Final = "lastHandledReconcileAt"


def acknowledgement(obj: JsonObject) -> JsonObject:
    """Return the status fields for a reconcile that started from `obj`."""
    requested = annotations_of(obj).get(RECONCILE_AT)
    return {_HANDLED: requested} if requested else {}


def is_unacknowledged(obj: JsonObject) -> bool:
    requested = annotations_of(obj).get(RECONCILE_AT)
    return bool(requested) and status_of(obj).get(_HANDLED) != requested
