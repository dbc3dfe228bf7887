"""Convert stored objects for the kind that a client requested.

Most are served as stored. events.k8s.io renames the fields of core Events, and custom resources stored before a schema
change are pruned and defaulted on read.
"""

from moorage.apiserver import strategy
from moorage.apiserver.registry import Registry
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.storage.watch_cache import Entry, encode
from moorage.core.meta import JsonObject

_EVENT_WORDS = {
    "involvedObject": "regarding",
    "message": "note",
    "source": "deprecatedSource",
    "firstTimestamp": "deprecatedFirstTimestamp",
    "lastTimestamp": "deprecatedLastTimestamp",
    "count": "deprecatedCount",
    "reportingComponent": "reportingController",
}
_CORE_WORDS = {new: old for old, new in _EVENT_WORDS.items()}


def is_plain(served: ServedType, entry: Entry) -> bool:
    """Whether the stored bytes can be served unchanged."""
    return entry.rev > served.since and served.resource.group != "events.k8s.io"


def object_of(registry: Registry, served: ServedType, entry: Entry) -> JsonObject:
    """Return a converted copy of the object."""
    obj = entry.parse()
    if is_plain(served, entry):
        return obj

    if served.custom:
        obj["apiVersion"] = served.resource.api_version
        strategy.prune(registry, served, obj)
        served.structural.default(obj)
        return obj
    shown = renamed(served, obj, _EVENT_WORDS)
    for name in ("reportingController", "reportingInstance"):
        if not shown.get(name):
            shown.pop(name, None)
    return shown


def bytes_of(registry: Registry, served: ServedType, entry: Entry) -> bytes:
    """Return the converted and encoded object, cached on the entry."""
    if is_plain(served, entry):
        return entry.raw
    if entry.read is None or entry.read[0] is not served:
        entry.read = (served, encode(ordered(served, object_of(registry, served, entry))))
    return entry.read[1]


def stored_form(served: ServedType, obj: JsonObject) -> JsonObject:
    if served.resource.group == "events.k8s.io":
        return {**renamed(served, obj, _CORE_WORDS), "kind": "Event", "apiVersion": "v1"}
    return ordered(served, obj)


def renamed(served: ServedType, obj: JsonObject, words: dict[str, str]) -> JsonObject:
    """The object with its top-level fields renamed."""
    return ordered(served, {words.get(name, name): value for name, value in obj.items()})


def ordered(served: ServedType, obj: JsonObject) -> JsonObject:
    """Put kind, apiVersion and metadata first, so that `list_item` can strip the first two."""
    rt = served.resource
    head: JsonObject = {"kind": rt.kind, "apiVersion": rt.api_version, "metadata": obj["metadata"]}
    head.update((name, value) for name, value in obj.items() if name not in head)
    return head


def list_item(served: ServedType, raw: bytes) -> bytes:
    """The bytes of an object within a list: items of built-in lists carry neither kind nor apiVersion."""
    if served.custom:
        return raw
    rt = served.resource
    prefix = b'{"kind":"%s","apiVersion":"%s",' % (rt.kind.encode(), rt.api_version.encode())
    return b"{" + raw[len(prefix) :] if raw.startswith(prefix) else raw
