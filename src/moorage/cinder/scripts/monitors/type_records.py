"""Read a backend's volume types, and keep Moorage's records of them, in Cinder's database.

The records hold what an administrator cannot change through the API: which types Moorage created, and which of them are
private. The monitor compares the types with a fingerprint, so that it never has to report their extra specs.
"""

from __future__ import annotations

import hashlib
import json
from typing import Any, NamedTuple

from moorage.cinder.scripts.patches.type_guards import INITIATOR, REMOVED

APPLIED = "applied-types"
"""The namespace with each host's declared revision, and the fingerprint of its types after they were applied."""
CHANGED = "changed"
_RECORD = "driver_initiator_data WHERE initiator = %s AND namespace = %s"
_USES = (
    "volumes WHERE deleted = 0 AND volume_type_id = %s",
    "snapshots WHERE deleted = 0 AND volume_type_id = %s",
    "group_volume_type_mapping WHERE deleted = 0 AND volume_type_id = %s",
    "consistencygroups WHERE deleted = 0 AND INSTR(volume_type_id, %s)",
    # An encrypted backup can be restored only while its type exists, and the database does not link the two.
    "backups WHERE deleted = 0 AND encryption_key_id IS NOT NULL"
    " AND EXISTS (SELECT 1 FROM encryption WHERE deleted = 0 AND volume_type_id = %s)",
)


class StoredType(NamedTuple):
    id: str
    name: str
    is_private: bool
    extra_specs: dict[str, str]


class TypeRecord(NamedTuple):
    """A name that the backend declares or once declared. It outlives its type, so that a private name stays private."""

    id: str
    is_private: bool
    is_ours: bool


def read_records(cursor: Any, namespace: str) -> dict[str, str]:
    cursor.execute(f"SELECT `key`, value FROM {_RECORD}", (INITIATOR, namespace))  # noqa: S608 - a constant
    return dict(cursor.fetchall())


def write_record(cursor: Any, namespace: str, key: str, value: str | None) -> None:
    """Replace a record, or delete it if `value` is None."""
    cursor.execute(f"DELETE FROM {_RECORD} AND `key` = %s", (INITIATOR, namespace, key))  # noqa: S608
    if value is not None:
        columns = "initiator, namespace, `key`, value, created_at"
        statement = f"INSERT INTO driver_initiator_data ({columns}) VALUES (%s, %s, %s, %s, UTC_TIMESTAMP())"  # noqa: S608
        cursor.execute(statement, (INITIATOR, namespace, key, value))


def type_records(cursor: Any, host: str) -> dict[str, TypeRecord]:
    """Return the host's records by lowercase name, because Cinder's database ignores the case of a name."""
    found = read_records(cursor, f"types of {host}")
    return {name: TypeRecord(*json.loads(value)) for name, value in found.items()}


def write_type_record(cursor: Any, host: str, name: str, record: TypeRecord | None) -> None:
    write_record(cursor, f"types of {host}", name.lower(), json.dumps(record) if record else None)


def type_by_id(cursor: Any, type_id: str) -> StoredType | None:
    cursor.execute("SELECT name, is_public FROM volume_types WHERE deleted = 0 AND id = %s", (type_id,))
    row = cursor.fetchone()
    if row is None:
        return None

    cursor.execute(
        "SELECT `key`, value FROM volume_type_extra_specs WHERE deleted = 0 AND volume_type_id = %s", (type_id,)
    )
    return StoredType(type_id, row[0], not row[1], dict(cursor.fetchall()))


def type_by_name(cursor: Any, name: str) -> StoredType | None:
    cursor.execute("SELECT id FROM volume_types WHERE deleted = 0 AND LOWER(name) = %s", (name.lower(),))
    row = cursor.fetchone()
    return type_by_id(cursor, row[0]) if row else None


def is_used(cursor: Any, type_id: str) -> bool:
    return any(_exists(cursor, rows, type_id) for rows in _USES)


def fingerprint(cursor: Any, host: str) -> str:
    """Hash everything about the host's types that the Job would act on."""
    facts: list[object] = []
    for _, record in sorted(type_records(cursor, host).items()):
        stored = type_by_id(cursor, record.id)
        facts.append(stored)
        if stored and REMOVED in stored.extra_specs:
            facts.append(is_used(cursor, stored.id))
            facts.append(_exists(cursor, "volume_type_projects WHERE deleted = 0 AND volume_type_id = %s", stored.id))

    return hashlib.sha256(json.dumps(facts, sort_keys=True).encode()).hexdigest()


def revision_in_effect(cursor: Any, host: str) -> str:
    """Return the revision that was applied last, CHANGED if the types differ since then, or "" if there is none."""
    revision, _, expected = read_records(cursor, APPLIED).get(host, "").partition(" ")
    return CHANGED if revision and fingerprint(cursor, host) != expected else revision


def _exists(cursor: Any, rows: str, type_id: str) -> bool:
    cursor.execute(f"SELECT 1 FROM {rows} LIMIT 1", (type_id,))  # noqa: S608 - a constant
    return cursor.fetchone() is not None
