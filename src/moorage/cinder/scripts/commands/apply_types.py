"""Create, correct, close and delete a backend's volume types, in one transaction.

Usage: apply_types.py HOST REVISION [TYPE_JSON...], or apply_types.py HOST --detach

It writes to the database, because the API would need an administrator. A type that cannot be applied fails the command,
but only after the others have been applied.
"""

from __future__ import annotations

import json
import sys
import uuid
from collections.abc import Mapping, Sequence
from importlib import import_module
from typing import Any

from moorage.cinder.scripts.monitors import type_records as records
from moorage.cinder.scripts.monitors.faults import Fault
from moorage.cinder.scripts.monitors.monitor_database import open_cursor
from moorage.cinder.scripts.monitors.type_records import StoredType, TypeRecord
from moorage.cinder.scripts.patches.type_guards import DEFAULT, REMOVED, RESERVED, names_backend

DETACH = "--detach"
_NOW_DELETED = "deleted = 1, deleted_at = UTC_TIMESTAMP() WHERE deleted = 0"

Declared = Mapping[str, Any]
"""An item of `spec.volumeTypes`."""


class Conflict(Exception):
    """A declared type cannot be applied as it is written."""


def apply(cursor: Any, host: str, revision: str, declared: Sequence[Declared], configured: str = "") -> list[str]:
    """Apply the declared types and remove the others. Returns the conflicts.

    `configured` is `default_volume_type` of cinder.conf. As in Cinder's own API, that type cannot be removed, because
    every request without a type would then fail.
    """
    conflicts = []
    known = records.type_records(cursor, host)
    needed = records.type_by_name(cursor, configured)
    for name in known.keys() - {item["name"].lower() for item in declared}:
        if needed and known[name].is_ours and known[name].id == needed.id:
            conflicts.append(
                f'spec.volumeTypes: the removed type "{needed.name}" stays while default_volume_type names it; remove'
                " that option from the Cinder's spec.extraConfig, or declare the type again"
            )
        else:
            _remove(cursor, known[name])

    privacy = []
    default = None
    for index, item in enumerate(declared):
        record = known.get(item["name"].lower())
        is_private = item.get("private", record is not None and record.is_private)
        try:
            stored = _ensure(cursor, host, item, record, is_private=is_private)
            is_private = stored.is_private
            if item.get("default") and is_private:
                raise Conflict("is private, so it cannot be the default; write `private: false` to open it")
            default = stored.id if item.get("default") else default
        except Conflict as conflict:
            conflicts.append(f'spec.volumeTypes[{index}]: type "{item["name"]}" {conflict}')
        privacy.append(is_private)

    if declared:  # an empty list leaves the backend as it is, so that only a written type can open it
        records.write_record(cursor, RESERVED, host, "true" if all(privacy) else None)
    records.write_record(cursor, DEFAULT, host, default)
    records.write_record(cursor, records.APPLIED, host, f"{revision} {records.fingerprint(cursor, host)}")
    return conflicts


def detach(cursor: Any, host: str, configured: str = "") -> None:
    """Remove the types of a deleted backend. Its records stay only if one is in use, in case the backend returns."""
    apply(cursor, host, DETACH, (), configured)

    known = records.type_records(cursor, host)
    if any(record.is_ours and records.type_by_id(cursor, record.id) for record in known.values()):
        return

    for name in known:
        records.write_type_record(cursor, host, name, None)
    for namespace in (RESERVED, records.APPLIED):
        records.write_record(cursor, namespace, host, None)


def _ensure(cursor: Any, host: str, item: Declared, record: TypeRecord | None, *, is_private: bool) -> StoredType:
    """Create or correct one type, or use a foreign one as it is. Raises Conflict."""
    name = item["name"]
    backend = host.partition("@")[2]
    specs = {**item.get("extraSpecs", {}), "volume_backend_name": backend}
    ours = records.type_by_id(cursor, record.id) if record and record.is_ours else None
    named = records.type_by_name(cursor, name)

    if ours is None and named is not None:
        # Record it first, so that the name stays private if the line `private: true` is removed after a conflict.
        records.write_type_record(cursor, host, name, TypeRecord(named.id, is_private, is_ours=False))
        _check_foreign(named, item, backend, must_be_private=is_private)
        records.write_type_record(cursor, host, name, TypeRecord(named.id, named.is_private, is_ours=False))
        return named

    stored = ours or _create(cursor, name)
    is_name_taken = named is not None and named.id != stored.id
    desired = StoredType(stored.id, stored.name if is_name_taken else name, is_private, specs)
    _update(cursor, stored, desired)
    records.write_type_record(cursor, host, name, TypeRecord(stored.id, is_private, is_ours=True))

    if is_name_taken:
        raise Conflict(f'was renamed to "{stored.name}", and another type has its name; rename or delete that one')
    return desired


def _check_foreign(stored: StoredType, item: Declared, backend: str, *, must_be_private: bool) -> None:
    """Raise Conflict unless a type that this backend did not create already is as declared."""
    if REMOVED in stored.extra_specs:
        raise Conflict("was removed from another backend, and stays until it is unused; choose another name")

    differences = [key for key, value in item.get("extraSpecs", {}).items() if stored.extra_specs.get(key) != value]
    if not names_backend(stored.extra_specs, backend):
        differences.insert(0, "volume_backend_name")
    if stored.is_private != must_be_private and (must_be_private or "private" in item):
        differences.append("private")

    if differences:
        raise Conflict(
            f"was not created for this backend, and differs in {', '.join(differences)}; change it with"
            " `openstack volume type set`, or choose another name"
        )


def _remove(cursor: Any, record: TypeRecord) -> None:
    """Close a type that is no longer declared, and delete it if it is unused. A foreign type is left alone."""
    stored = records.type_by_id(cursor, record.id) if record.is_ours else None
    if stored is None:
        return

    _update(cursor, stored, stored._replace(is_private=True, extra_specs={**stored.extra_specs, REMOVED: "true"}))
    cursor.execute("DELETE FROM default_volume_types WHERE volume_type_id = %s", (stored.id,))
    # In this table, `deleted` is part of a unique key, so Cinder sets it to the row's ID.
    revoke = "UPDATE volume_type_projects SET deleted = id, deleted_at = UTC_TIMESTAMP() WHERE deleted = 0"
    cursor.execute(f"{revoke} AND volume_type_id = %s", (stored.id,))

    if not records.is_used(cursor, stored.id):
        cursor.execute(f"UPDATE volume_types SET {_NOW_DELETED} AND id = %s", (stored.id,))  # noqa: S608 - a constant
        for table in ("volume_type_extra_specs", "encryption"):
            cursor.execute(f"UPDATE {table} SET {_NOW_DELETED} AND volume_type_id = %s", (stored.id,))  # noqa: S608


def _create(cursor: Any, name: str) -> StoredType:
    stored = StoredType(str(uuid.uuid4()), name, is_private=True, extra_specs={})
    cursor.execute(
        "INSERT INTO volume_types (id, name, is_public, deleted, created_at) VALUES (%s, %s, 0, 0, UTC_TIMESTAMP())",
        (stored.id, name),
    )
    return stored


def _update(cursor: Any, stored: StoredType, desired: StoredType) -> None:
    if stored != desired:
        cursor.execute(
            "UPDATE volume_types SET name = %s, is_public = %s, updated_at = UTC_TIMESTAMP() WHERE id = %s",
            (desired.name, not desired.is_private, stored.id),
        )
    if stored.name != desired.name:
        _rename_quotas(cursor, stored.name, desired.name)

    for key, _ in stored.extra_specs.items() - desired.extra_specs.items():
        statement = f"UPDATE volume_type_extra_specs SET {_NOW_DELETED} AND volume_type_id = %s AND `key` = %s"  # noqa: S608
        cursor.execute(statement, (stored.id, key))
    for key, value in desired.extra_specs.items() - stored.extra_specs.items():
        cursor.execute(
            "INSERT INTO volume_type_extra_specs (volume_type_id, `key`, value, deleted, created_at)"
            " VALUES (%s, %s, %s, 0, UTC_TIMESTAMP())",
            (stored.id, key, value),
        )


def _rename_quotas(cursor: Any, old: str, new: str) -> None:
    """Rename a type's quotas and usage, as Cinder does when it renames a type."""
    for table in ("quotas", "quota_classes", "quota_usages"):
        statement = f"UPDATE {table} SET resource = %s WHERE deleted = 0 AND resource = %s"  # noqa: S608 - a constant
        for resource in ("volumes", "gigabytes", "snapshots"):
            cursor.execute(statement, (f"{resource}_{new}", f"{resource}_{old}"))


def _configured_default() -> str:
    """Read the option from the mounted configuration, which oslo.config finds in /etc/cinder/cinder.conf.d."""
    cfg = import_module("oslo_config.cfg")
    config = cfg.ConfigOpts()
    config.register_opt(cfg.StrOpt("default_volume_type", default=""))
    config([], project="cinder")
    return str(config.default_volume_type)


def main(host: str, revision: str, *declared: str) -> str | None:
    """Return the message with which the command fails, if any."""
    conflicts = []
    configured = _configured_default()
    try:
        with open_cursor() as cursor:
            if revision == DETACH:
                detach(cursor, host, configured)
            else:
                conflicts = apply(cursor, host, revision, [*map(json.loads, declared)], configured)
            cursor.connection.commit()
    except Fault as fault:
        return fault.message

    return "; ".join(conflicts) or None


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
