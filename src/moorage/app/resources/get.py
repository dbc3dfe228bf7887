"""Read stored objects for display, without their secret values."""

import base64
from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Final, NamedTuple

from moorage.core.errors import InputError, RefusedError
from moorage.core.meta import JsonObject, Key, ResourceType, key_of
from moorage.core.redaction import REDACTED, redacted_object, without_credentials

if TYPE_CHECKING:
    from moorage.kube.client import Client

_AS_TABLE: Final = "application/json;as=Table;v=v1;g=meta.k8s.io"


class Table(NamedTuple):
    header: tuple[str, ...]
    rows: list[tuple[str, ...]]


async def read_table(
    client: Client, resource: ResourceType, keys: Sequence[Key], *, wide: bool, labels: str = ""
) -> Table:
    """Read the server's own columns. A key without a name is a namespace, or all of them if that is empty too."""
    is_event = resource.kind == "Event" and resource.group in ("", "events.k8s.io")
    query = {"includeObject": "Object"} if is_event else {}
    if labels:
        query["labelSelector"] = labels

    paths = [resource.path(*key) for key in keys]
    tables = [await client.raw("GET", path, accept=_AS_TABLE, query=query, expect="rows") for path in paths]

    found = [row for table in tables for row in table["rows"] or ()]
    if is_event:
        found.sort(key=lambda row: _last_seen(row["object"]))

    columns = tables[0]["columnDefinitions"]
    shown = [index for index, column in enumerate(columns) if wide or not column.get("priority")]
    rows = [(key_of(row["object"]).namespace, *(_cell(row["cells"][index]) for index in shown)) for row in found]
    header = ("NAMESPACE", *(columns[index]["name"].upper() for index in shown))
    namespaces = {key.namespace for key in keys}
    start = 0 if resource.namespaced and ("" in namespaces or len(namespaces) > 1) else 1
    return Table(header[start:], [row[start:] for row in rows])


def _last_seen(event: JsonObject) -> datetime:
    """Return when an event last occurred. The two Event APIs and their clients record the time in different fields."""
    fields = (event.get(name) for name in ("lastTimestamp", "deprecatedLastTimestamp", "eventTime"))
    times = ((event.get("series") or {}).get("lastObservedTime"), *fields)
    return datetime.fromisoformat(next(filter(None, times), event["metadata"]["creationTimestamp"]))


def _cell(value: object) -> str:
    return "" if value is None else without_credentials(str(value))


def without_managed_fields(obj: JsonObject) -> JsonObject:
    return {**obj, "metadata": {name: value for name, value in obj["metadata"].items() if name != "managedFields"}}


def with_secrets_hidden(obj: JsonObject) -> JsonObject:
    """Hide a Secret's values, and whatever looks like a secret in another object. Mark the result if it differs."""
    hidden = redacted_object(obj)
    if isinstance(status := obj.get("status"), dict) and "conditions" in status:  # `moorage status` prints them too
        hidden["status"]["conditions"] = status["conditions"]

    if hidden != obj:
        hidden["metadata"]["annotations"] = {**hidden["metadata"].get("annotations", {}), REDACTED: "true"}
    return hidden


def value_of(obj: JsonObject, key: str) -> bytes:
    """Return one decoded value of a Secret or ConfigMap, or raise an error that lists the keys."""
    if obj["kind"] not in ("Secret", "ConfigMap"):
        raise InputError("--key", f"a {obj['kind']} has no keys", "Name a Secret or a ConfigMap, or use -o yaml")
    plain = (obj.get("data") or {}) if obj["kind"] == "ConfigMap" else {}
    encoded = obj.get("binaryData" if obj["kind"] == "ConfigMap" else "data") or {}
    if key in plain:
        return str(plain[key]).encode()
    if key in encoded:
        return base64.b64decode(encoded[key] or "")
    known = ", ".join(sorted({*plain, *encoded})) or "none"
    raise RefusedError(f"{obj['kind']} {key_of(obj)}", f"has no key {key}", f"Its keys: {known}")
