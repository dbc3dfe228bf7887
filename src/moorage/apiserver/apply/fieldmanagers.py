"""Decode and encode `metadata.managedFields`, with Kubernetes' ordering and size limit."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from moorage.apiserver.apply.fieldset import FieldSet
from moorage.core.meta import JsonObject

APPLY = "Apply"
UPDATE = "Update"
MAX_UPDATE_MANAGERS = 10
ANCIENT = "ancient-changes"
BEFORE_FIRST_APPLY = "before-first-apply"


@dataclass(frozen=True, slots=True)
class Manager:
    """A field manager's identity. The API version counts for Update managers, but not for Apply managers."""

    name: str
    operation: str
    subresource: str = ""
    api_version: str = ""

    def __str__(self) -> str:
        """Format as in conflict messages."""
        text = '"' + self.name.replace("\\", "\\\\").replace('"', '\\"') + '"'
        if self.subresource:
            text += f' with subresource "{self.subresource}"'
        return f"{text} using {self.api_version}" if self.operation == UPDATE else text


@dataclass(frozen=True, slots=True)
class Owned:
    """A manager's fields, with the API version and time of its last write."""

    fields: FieldSet
    api_version: str
    time: str = ""


type Managers = dict[Manager, Owned]


def decode(entries: Iterable[Mapping[str, Any]] | None) -> Managers:
    """Parse managedFields. Raises ValueError for an invalid entry."""
    found: Managers = {}
    for entry in entries or ():
        if not entry:
            continue
        operation = entry.get("operation", "")
        version = entry.get("apiVersion", "")
        if operation not in (APPLY, UPDATE) or entry.get("fieldsType", "FieldsV1") != "FieldsV1":
            raise ValueError(
                f"operation {operation!r} of managedFields is neither Apply nor Update, or fieldsType is not FieldsV1"
            )
        by_version = version if operation == UPDATE else ""
        manager = Manager(entry.get("manager", ""), operation, entry.get("subresource", ""), by_version)
        found[manager] = Owned(FieldSet.from_wire(entry.get("fieldsV1") or {}), version, entry.get("time") or "")
    return found


def encode(managers: Managers) -> list[JsonObject]:
    """Entries for the wire: appliers first, then by time, name, version and subresource; empty ones are dropped."""
    entries = [_entry(manager, owned) for manager, owned in _bounded(managers).items() if owned.fields]
    return sorted(entries, key=_order)


def _order(entry: JsonObject) -> tuple[str, ...]:
    return tuple(entry.get(name, "") for name in ("operation", "time", "manager", "apiVersion", "subresource"))


def _entry(manager: Manager, owned: Owned) -> JsonObject:
    entry: JsonObject = {
        "manager": manager.name,
        "operation": manager.operation,
        "apiVersion": owned.api_version,
        "time": owned.time,
        "fieldsType": "FieldsV1",
        "fieldsV1": owned.fields.to_wire(),
        "subresource": manager.subresource,
    }
    return {name: value for name, value in entry.items() if value != ""}


def _bounded(managers: Managers) -> Managers:
    """Merge the oldest Update managers beyond ten, so that an object does not grow with each new client."""
    updaters = [item for item in managers.items() if item[0].operation == UPDATE and item[1].fields]
    if len(updaters) <= MAX_UPDATE_MANAGERS:
        return managers
    updaters.sort(key=lambda item: (item[1].time, item[0].name))
    kept = dict(managers)
    spare = len(updaters) - MAX_UPDATE_MANAGERS
    for manager, owned in updaters:
        joined = Manager(ANCIENT, UPDATE, "", owned.api_version)
        before = kept.get(joined)
        if manager == joined:
            continue
        spare -= before is not None
        del kept[manager]
        kept[joined] = owned if before is None else replace(owned, fields=before.fields.union(owned.fields))
        if spare <= 0:
            break
    return kept
