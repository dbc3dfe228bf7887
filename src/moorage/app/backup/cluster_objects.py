"""The Kubernetes objects that a cluster's backup holds, and the file in which they are saved."""

import io
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from moorage.app.backup import archive
from moorage.app.connection.kind_names import KIND_NAMES
from moorage.app.connection.selection import Named
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, ResourceType, key_of, text_at
from moorage.kube.resources import (
    CONFIG_MAPS,
    DEPLOYMENTS,
    NAMESPACES,
    NETWORK_POLICIES,
    SECRETS,
    SERVICES,
    STATEFUL_SETS,
)

RESOURCES: Final = tuple(KIND_NAMES)
"""Moorage's own kinds."""
WORKLOADS: Final = (DEPLOYMENTS, STATEFUL_SETS)
FILES: Final = (SECRETS, CONFIG_MAPS)
CHILDREN: Final = (*WORKLOADS, SERVICES, NETWORK_POLICIES, *FILES)
"""The kinds that record what is in effect. A held edit is compared with them, and they keep serving meanwhile."""

_TYPES: Final = {item.kind: item for item in (NAMESPACES, *RESOURCES, *CHILDREN)}
_MANAGERS: Final = ("moorage", "keystone-operator", "cinder-operator", "pocket-id-operator")
_ANOTHER: Final = "Nothing was restored. Name an archive that `moorage backup` wrote"


def type_of(obj: JsonObject) -> ResourceType:
    return _TYPES[obj["kind"]]


def named_of(obj: JsonObject) -> Named:
    return Named(type_of(obj), key_of(obj))


def is_managed(obj: JsonObject) -> bool:
    """Whether a controller of Moorage wrote the object. Those that outlive their resource have no owner to tell."""
    labels = obj["metadata"].get("labels") or {}
    return any(labels.get(name) in _MANAGERS for name in ("app.kubernetes.io/managed-by", "managed-by"))


def words_in(node: object) -> Iterator[str]:
    """Yield every string in a spec. The names of the Secrets and ConfigMaps that it refers to are among them."""
    if isinstance(node, str):
        yield node
    elif isinstance(node, dict | list):
        for child in node.values() if isinstance(node, dict) else node:
            yield from words_in(child)


def write_objects(target: Path, objects: list[JsonObject]) -> None:
    with archive.creating(target, archive.CLUSTER) as (writer, _):
        writer.add_bytes(archive.OBJECTS, json.dumps(objects).encode())


def read_objects(source: Path) -> list[JsonObject]:
    """Read an archive, or the JSON file that the manual of release 0.9 saved with `jq`. Raises InputError."""
    if not source.is_file():
        raise InputError(str(source), "is not a file", _ANOTHER)

    content = source.read_bytes()
    try:
        is_json = content.startswith(b"{")
        objects = list(_concatenated(content.decode())) if is_json else _archived(content, str(source))
    except ValueError as error:
        raise InputError(str(source), f"is damaged ({error})", _ANOTHER) from error

    for number, obj in enumerate(objects, 1):
        if text_at(obj, "kind") not in _TYPES or not text_at(obj, "metadata", "name"):
            why = f"object {number} has no name, or a kind that this version of Moorage does not restore"
            raise InputError(str(source), why, _ANOTHER)
    return objects


def _archived(content: bytes, name: str) -> list[JsonObject]:
    parts: list[bytes] = []
    archive.read(io.BytesIO(content), name, lambda _entry, chunks: parts.extend(chunks), layout=archive.CLUSTER)
    return list(json.loads(b"".join(parts)))


def _concatenated(text: str) -> Iterator[JsonObject]:
    decoder = json.JSONDecoder()
    while text := text.lstrip():
        obj, end = decoder.raw_decode(text)
        yield obj
        text = text[end:]
