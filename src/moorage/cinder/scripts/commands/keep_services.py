"""Postpone the purge of removed services that other rows still refer to.

`cinder-manage db purge` would fail on the foreign key, and purge nothing. Clearing the references instead would keep
Cinder from updating them when the backend is attached again.
"""

from __future__ import annotations

from moorage.cinder.scripts.monitors.monitor_database import open_cursor

_REFERENCED = """
    SELECT id FROM services s WHERE deleted = 1 AND (
        EXISTS (SELECT 1 FROM volumes WHERE service_uuid = s.uuid)
        OR EXISTS (SELECT 1 FROM workers WHERE service_id = s.id)
    )
"""


def main() -> None:
    with open_cursor() as cursor:
        cursor.execute(_REFERENCED)
        cursor.executemany("UPDATE services SET deleted_at = UTC_TIMESTAMP() WHERE id = %s", cursor.fetchall())
        cursor.connection.commit()


if __name__ == "__main__":
    main()
