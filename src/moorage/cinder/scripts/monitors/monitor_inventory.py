"""Read the rows that the operator judges with the audit's rules. The number of queries is fixed."""

from __future__ import annotations

from datetime import datetime, timedelta, timezone
from typing import Any

from .faults import Facts
from .monitor_database import open_cursor
from .type_records import revision_in_effect

SETTLED_STATES = ("available", "in-use", "awaiting-transfer")
SETTLED_MIGRATIONS = ("", "none", "success")
_SERVICES = """
    SELECT id, uuid, `binary`, host, COALESCE(updated_at, created_at, '1970-01-01') > %s AS is_up,
        disabled IS TRUE AS is_disabled, frozen IS TRUE AS is_frozen, COALESCE(disabled_reason, '') AS disabled_reason,
        COALESCE(cluster_name, '') AS cluster, COALESCE(availability_zone, '') AS zone
    FROM services WHERE deleted = 0 ORDER BY id
"""
_USAGE = """
    SELECT COALESCE(NULLIF(cluster_name, ''), host) AS pool, COUNT(*) AS volumes, SUM(size) AS gib,
        MAX(COALESCE(cluster_name, '') <> '') AS is_clustered
    FROM volumes WHERE deleted = 0 AND host <> '' AND {scope} GROUP BY 1
"""
_UNSETTLED = """
    SELECT id, status, pool, migration_status, updated_at FROM (
        SELECT id, status, COALESCE(host, '') AS pool, COALESCE(migration_status, '') AS migration_status,
            COALESCE(updated_at, created_at) AS updated_at,
            ROW_NUMBER() OVER (PARTITION BY status, LEFT(migration_status, 6) ORDER BY updated_at, id) AS place
        FROM volumes WHERE deleted = 0 AND status <> '' AND {scope}
        AND (status NOT IN %(states)s OR migration_status NOT IN %(migrations)s OR host IS NULL)
    ) AS ranked WHERE place <= 100 AND updated_at IS NOT NULL ORDER BY place, id LIMIT 1000
"""
"""The limit applies to each state, so that many old errors do not hide a stuck move."""
_TYPES = """
    SELECT t.id, t.name, s.key, s.value FROM volume_types t
    LEFT JOIN volume_type_extra_specs s ON s.volume_type_id = t.id AND s.deleted = 0 AND s.key IN %s
    WHERE t.deleted = 0
"""
_JUDGED_SPECS = ("volume_backend_name", "capabilities:volume_backend_name", "RESKEY:availability_zones")
"""Only the scheduler knows the other capabilities. Specs for drivers can also hold passwords."""
ON_HOST = "(host = %(host)s OR host LIKE CONCAT(%(host)s, '#%%'))"
_UNPLACED = "host IS NULL AND status <> 'error'"
"""A refused volume is left out, because it holds no data and its owner was told."""


def utc_now() -> datetime:
    """Return the current time as Cinder stores it: in UTC, without a zone or fractions of a second."""
    return datetime.now(timezone.utc).replace(tzinfo=None, microsecond=0)  # noqa: UP017 - Python 3.10


def rows(cursor: Any, query: str, parameters: object) -> list[Facts]:
    cursor.execute(query, parameters)
    names = [column[0] for column in cursor.description]
    return [dict(zip(names, row, strict=True)) for row in cursor.fetchall()]


def read_services(cursor: Any, down_after: int) -> list[Facts]:
    return rows(cursor, _SERVICES, [utc_now() - timedelta(seconds=down_after)])


def of_backend(host: str, down_after: int, started: datetime) -> Facts:
    read_at = _text(utc_now())  # before the transaction, which sees nothing that is written after its start
    with open_cursor() as cursor:
        own = [service for service in read_services(cursor, down_after) if service["host"] == host]
        return {
            "services": [{**_without_ids(service), "started_at": _text(started)} for service in own],
            "usage": _usage(cursor, ON_HOST, host),
            "unsettled": _unsettled(cursor, ON_HOST, host),
            "applied_types": {"revision": revision_in_effect(cursor, host), "read_at": read_at},
        }


def of_cinder(down_after: int) -> Facts:
    with open_cursor() as cursor:
        return {
            "services": [*map(_without_ids, read_services(cursor, down_after))],
            "usage": _usage(cursor, "TRUE"),
            "unsettled": _unsettled(cursor, _UNPLACED),
            "types": _types(cursor),
        }


def _without_ids(service: Facts) -> Facts:
    return {name: value for name, value in service.items() if name not in ("id", "uuid")}


def _usage(cursor: Any, scope: str, host: str = "") -> Facts:
    found = rows(cursor, _USAGE.format(scope=scope), {"host": host})
    return {
        row["pool"]: {"volumes": row["volumes"], "gib": int(row["gib"] or 0), "is_clustered": bool(row["is_clustered"])}
        for row in found
    }


def _unsettled(cursor: Any, scope: str, host: str = "") -> list[Facts]:
    parameters = {"host": host, "states": SETTLED_STATES, "migrations": SETTLED_MIGRATIONS}
    found = rows(cursor, _UNSETTLED.format(scope=scope), parameters)
    return [{**row, "updated_at": _text(row["updated_at"])} for row in found]


def _types(cursor: Any) -> list[Facts]:
    found: dict[str, Facts] = {}
    for row in rows(cursor, _TYPES, [_JUDGED_SPECS]):
        volume_type = found.setdefault(row["id"], {"id": row["id"], "name": row["name"] or "", "extra_specs": {}})
        if row["key"]:
            volume_type["extra_specs"][row["key"]] = row["value"]
    return [*found.values()]


def _text(moment: datetime) -> str:
    return f"{moment.isoformat()}Z"
