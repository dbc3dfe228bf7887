"""Resolve a group's `allowedOIDCClients`. The group and client controllers each do so, in whichever order they run."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from moorage.core.meta import JsonObject, Key, key_of
from moorage.core.spelling import correction
from moorage.pocketid.types.oidcclient import KIND as CLIENT

from .namespaces import trusts
from .selection import applies_to

if TYPE_CHECKING:
    from moorage.runtime.context import Caches


class Unresolved(NamedTuple):
    """An entry that restricts no client."""

    key: Key
    why: str
    permitted: bool = True


def listed_clients(group: JsonObject) -> list[Key]:
    namespace = key_of(group).namespace
    entries = (group.get("spec") or {}).get("allowedOIDCClients") or ()
    return [Key(entry.get("namespace") or namespace, entry.get("name") or "") for entry in entries]


def may_reach(group: JsonObject, client: Key, instance: JsonObject) -> bool:
    """Whether the group is in the client's namespace or a trusted one."""
    namespace = key_of(group).namespace
    return namespace == client.namespace or trusts(instance, namespace)


def unresolved_clients(group: JsonObject, instance: JsonObject, caches: Caches) -> Iterator[Unresolved]:
    for key in sorted(set(listed_clients(group))):
        client = caches.get(CLIENT.resource, key)
        if not may_reach(group, key, instance):
            yield Unresolved(key, "is in another namespace", permitted=False)
        elif client is None:
            yield Unresolved(key, caches.absence(CLIENT.resource, key))
        elif not applies_to(client, instance):
            yield Unresolved(key, f"does not belong to PocketIDInstance {key_of(instance)}")


def may_mean(entry: Key, client: Key) -> bool:
    """Whether the entry has the client's name, in any namespace and with at most one typing error."""
    return bool(correction(entry.name, [client.name]))
