"""List the unfinished moves from and to a volume service, which a restart could interrupt."""

from __future__ import annotations

import threading
from datetime import datetime, timedelta, timezone

from .faults import Facts, Fault
from .monitor_database import open_cursor

_SCHEDULING = timedelta(minutes=1)
"""A move that has not reached its source after this long was lost."""
_QUERY = """
    SELECT SUBSTRING_INDEX(host, '#', 1), MAX(updated_at) FROM volumes
    WHERE deleted = 0 AND updated_at IS NOT NULL AND host IS NOT NULL
    AND (
        migration_status IN ('migrating', 'completing')
        OR ((migration_status = 'starting' OR status = 'retyping') AND updated_at > %(scheduled)s)
    )
    AND (
        SUBSTRING_INDEX(host, '#', 1) = %(host)s
        OR CONCAT('target:', id) IN (
            SELECT migration_status FROM volumes WHERE deleted = 0 AND SUBSTRING_INDEX(host, '#', 1) = %(host)s
        )
    )
    GROUP BY 1
"""
"""A copy within one Ceph cluster has no row at its destination, and does not need that service."""
_ONE_CONNECTION = threading.Lock()


def unfinished_moves(host: str) -> Facts:
    """Return the time of the latest move of each source, or nothing if the database cannot be read."""
    now = datetime.now(timezone.utc).replace(tzinfo=None)  # noqa: UP017 - Python 3.10
    try:
        with _ONE_CONNECTION, open_cursor() as cursor:
            cursor.execute(_QUERY, {"host": host, "scheduled": now - _SCHEDULING})
            return {"latestMoves": {source: f"{time.isoformat()}Z" for source, time in cursor.fetchall()}}
    except Fault:
        return {}
