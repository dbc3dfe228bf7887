"""Decide which resource owns an object on a server.

Anyone who can create an instance can give it any address, or run a server that returns any ID. A status from another
instance therefore counts only if that instance is trusted, or has an administrator's key for the same address and the
status was recorded there.
"""

from collections.abc import Sequence

from moorage.core.meta import JsonObject, is_terminating, key_of, status_of

from .namespaces import trusts
from .selection import home_instance, is_reached_at, is_ready, same_address, same_server


def owns_object(
    obj: JsonObject, field: str, instance: JsonObject, instances: Sequence[JsonObject], id: str | None = None
) -> bool:
    """Whether a non-terminating resource's status `field` records `id` (any, if None) on the server of `instance`."""
    recorded = status_of(obj).get(field)
    if not recorded:
        return False
    if id not in (None, recorded):
        return False  # it owns another object
    if is_terminating(obj):
        return False  # a successor may take the object over

    home = home_instance(obj, instances)
    if home is None:
        return False  # an ID means nothing without its server
    if not is_credible_record(instance, home, obj["status"].get("instance") or {}):
        return False  # an untrusted server can return any ID
    return same_server(instance, home, recorded)


def is_credible_record(instance: JsonObject, home: JsonObject, recorded: JsonObject) -> bool:
    """Whether `instance` can rely on a binding recorded for the instance `home`."""
    if _is_trusted(instance, home):
        return True
    if not accepts_claims_from(instance, home):
        return False
    return is_reached_at(instance, recorded.get("url") or "")  # `home` may have had another address at the time


def accepts_claims_from(instance: JsonObject, other: JsonObject) -> bool:
    if _is_trusted(instance, other):
        return True
    if not is_ready(other):
        return False  # it has not shown an administrator's key
    return same_address(instance, other)


def _is_trusted(instance: JsonObject, other: JsonObject) -> bool:
    return key_of(other) == key_of(instance) or trusts(instance, key_of(other).namespace)


def age(obj: JsonObject) -> tuple[str, str]:
    """Return a unique sort key that puts older resources first."""
    return str(obj["metadata"].get("creationTimestamp") or ""), str(obj["metadata"].get("uid") or "")
