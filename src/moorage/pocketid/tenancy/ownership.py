"""Decide which resource owns an object on a server.

Anyone who can create an instance can give it any address, or run a server that returns any ID. A status from another
instance therefore counts only if that instance is trusted, or has an administrator's key for the same address and the
status was recorded there.
"""

from __future__ import annotations

from collections.abc import Sequence

from moorage.core.meta import JsonObject, is_terminating, key_of

from .selection import home_instance, is_reached_at, is_ready, same_address, same_server, trusts


def owns_object(
    obj: JsonObject, field: str, instance: JsonObject, instances: Sequence[JsonObject], id: str | None = None
) -> bool:
    """Whether a non-terminating resource's status `field` records `id` (any, if None) on the server of `instance`."""
    recorded = (obj.get("status") or {}).get(field)
    there = home_instance(obj, instances)
    if not recorded or id not in (None, recorded) or is_terminating(obj) or there is None:
        return False
    return is_credible_record(instance, there, obj["status"].get("instance") or {}) and same_server(
        instance, there, recorded
    )


def is_credible_record(instance: JsonObject, there: JsonObject, recorded: JsonObject) -> bool:
    """Whether `instance` can rely on a binding recorded for the instance `there`."""
    return _is_trusted(instance, there) or (
        accepts_claims_from(instance, there) and is_reached_at(instance, recorded.get("url") or "")
    )


def accepts_claims_from(instance: JsonObject, there: JsonObject) -> bool:
    return _is_trusted(instance, there) or (is_ready(there) and same_address(instance, there))


def _is_trusted(instance: JsonObject, there: JsonObject) -> bool:
    return key_of(there) == key_of(instance) or trusts(instance, key_of(there).namespace)


def age(obj: JsonObject) -> tuple[str, str]:
    """Return a unique sort key that puts older resources first."""
    return str(obj["metadata"].get("creationTimestamp") or ""), str(obj["metadata"].get("uid") or "")
