"""Resolve conflicts between resources that claim the same client.

The current owner has priority, then a trusted namespace, then the older resource.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from moorage.core.meta import JsonObject, Key, is_terminating, key_of, status_of
from moorage.pocketid.rest.models import nfc

from .namespaces import trusts
from .ownership import accepts_claims_from, age, is_credible_record, owns_object
from .selection import home_instance, is_ready, same_server

BY_CLAIM: Final = "pocketid-client-by-claim"
BY_HOLDER: Final = "pocketid-client-by-holder"


@dataclass(frozen=True, slots=True)
class ClientConflict:
    """Another resource that claims the client. `first` means that it has priority."""

    key: Key
    first: bool


def claims(obj: JsonObject) -> Iterator[str]:
    """Index a resource by its client IDs, and by name until it has a client on its target instance."""
    spec = obj["spec"]
    known = _known(obj)
    yield from (f"id:{id}" for id in sorted(_ids(obj)))
    if not spec.get("clientID") and (not known or _moving(obj)):
        yield f"name:{display_name(obj)}"


def holder(obj: JsonObject) -> tuple[str, ...]:
    """Index a blocked resource by its blocker, which claims only an ID and would miss a conflict by name."""
    named = status_of(obj).get("heldBackBy")
    return (named,) if named and not is_terminating(obj) else ()


def display_name(obj: JsonObject) -> str:
    return nfc(str(obj["spec"].get("name") or obj["metadata"]["name"]))


def find_conflict(
    obj: JsonObject, others: Iterable[JsonObject], instances: Sequence[JsonObject]
) -> ClientConflict | None:
    """Return the highest-ranked competing resource on the same server, ignoring terminating ones.

    Another instance's resources count only if its claims are accepted; those without a client also need it to be Ready.
    Otherwise anyone who can create an instance could reserve names. Ignoring them all would let two administrators'
    instances keep adopting each other's clients.
    """
    mine = obj["metadata"].get("uid")
    instance = home_instance(obj, instances)
    if instance is None:
        return None

    conflicts = []
    for item in others:
        if item["metadata"].get("uid") == mine or is_terminating(item):
            continue

        has = has_client(item, instance, instances)
        shared = _ids(obj) & _ids(item)
        for there in _instances_of(item, instances):
            counts = accepts_claims_from(instance, there) and (has or there is instance or is_ready(there))
            if counts and same_server(instance, there, *shared):
                conflicts.append((_rank(item, there, has=has), key_of(item)))

    first = min(conflicts, default=None)
    return None if first is None else ClientConflict(first[1], first[0] < _rank(obj, instance, has=bool(_known(obj))))


def _rank(obj: JsonObject, instance: JsonObject, *, has: bool) -> tuple[bool, bool, str, str]:
    return not has, not (has or trusts(instance, obj["metadata"]["namespace"])), *age(obj)


def _ids(obj: JsonObject) -> set[str]:
    moving = (item.get("clientID") for item in _moving(obj))
    return {id for id in (obj["spec"].get("clientID"), _known(obj), *moving) if id}


def has_client(obj: JsonObject, instance: JsonObject, instances: Sequence[JsonObject], id: str | None = None) -> bool:
    """Whether the resource has the client `id` (or any, if None) on this server, including during a move."""
    return owns_object(obj, "clientID", instance, instances, id) or any(
        is_credible_record(instance, there, item["instance"]) and same_server(instance, there, recorded)
        for item, there in _move_entries(obj, instances)
        if (recorded := item.get("clientID")) and id in (None, recorded) and not is_terminating(obj)
    )


def _instances_of(obj: JsonObject, instances: Sequence[JsonObject]) -> Iterator[JsonObject]:
    at_home = home_instance(obj, instances)
    if at_home is not None:
        yield at_home
    yield from (there for _, there in _move_entries(obj, instances))


def _move_entries(obj: JsonObject, instances: Sequence[JsonObject]) -> Iterator[tuple[JsonObject, JsonObject]]:
    known = {key_of(item): item for item in instances}
    for item in _moving(obj):
        key = Key(item["instance"]["namespace"], item["instance"]["name"])
        if key in known:
            yield item, known[key]


def _moving(obj: JsonObject) -> Sequence[JsonObject]:
    return status_of(obj).get("moving") or ()


def _known(obj: JsonObject) -> str | None:
    return status_of(obj).get("clientID")
