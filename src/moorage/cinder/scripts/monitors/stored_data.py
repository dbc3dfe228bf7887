"""Read Cinder's records of a backend's volumes or of all backups, and look for their data on a pool or export."""

from __future__ import annotations

import re
from pathlib import Path
from types import SimpleNamespace
from typing import Any, NamedTuple

from moorage.cinder.scripts.patches import ceph_backups

from .faults import Facts
from .monitor_database import open_cursor
from .monitor_inventory import ON_HOST, rows

BACKUPS = "backups"
"""Takes the place of a backend's host, which always contains an `@`."""
_VOLUMES = f"SELECT COALESCE(_name_id, id) AS id, provider_location FROM volumes WHERE deleted = 0 AND {ON_HOST}"  # noqa: S608
_BACKUPS = "SELECT id, volume_id, container, service, service_metadata FROM backups WHERE deleted = 0"
_ID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")


class Survey(NamedTuple):
    """Identifies a storage whatever its address, and has the IDs of the records whose data Cinder finds there."""

    place: str = ""
    found: frozenset[str] = frozenset()


def read_records(owner: str) -> list[Facts]:
    with open_cursor() as cursor:
        return rows(cursor, _BACKUPS, None) if owner == BACKUPS else rows(cursor, _VOLUMES, {"host": owner})


def noun(owner: str) -> str:
    return "backups" if owner == BACKUPS else "volumes"


def counted(owner: str, records: list[Facts]) -> str:
    return f"1 {noun(owner).removesuffix('s')}" if len(records) == 1 else f"{len(records)} {noun(owner)}"


def keeps_data(running: Survey, new: Survey) -> bool:
    """Whether the new settings reach the same storage, or data that the running ones have lost, as after a revert.

    A copy does not count while the original can be read, because it may be outdated.
    """
    is_same = bool(new.place) and new.place == running.place and running.found <= new.found
    return is_same or bool(new.found - running.found)


def survey_pool(client: Any, pool: str, owner: str, records: list[Facts]) -> Survey:
    if owner != BACKUPS:
        stored = {id for name in _images(client, pool) for id in _ID.findall(name)}
        return Survey(f"{client.get_fsid()}/{pool}", frozenset(stored & {record["id"] for record in records}))

    # Each backup records its pool, and is restored from there.
    backups: list[Any] = [SimpleNamespace(**record) for record in records if "ceph" in (record["service"] or "")]
    images = {name: _images(client, name) for name in {backup.container for backup in backups if backup.container}}
    found = (backup.id for backup in backups if _image_names(backup) & images.get(backup.container, set()))
    return Survey(client.get_fsid(), frozenset(found))


def _image_names(backup: Any) -> set[str]:
    recorded = ceph_backups.recorded_image(backup)
    return {recorded} if recorded else {ceph_backups.own_image(backup), ceph_backups.shared_image(backup)}


def _images(client: Any, pool: str) -> set[str]:
    """List a pool's images. A pool that is missing or forbidden has none."""
    import rados
    import rbd

    try:
        with client.open_ioctx(pool) as opened:
            return set(rbd.RBD().list(opened))
    except (rados.ObjectNotFound, rados.PermissionError, rbd.PermissionError):
        return set()


def survey_export(share: str, directory: str, owner: str, records: list[Facts]) -> Survey:
    if owner != BACKUPS:  # the driver looks for a volume only on the export that its record names
        return Survey(share, frozenset(record["id"] for record in records if record["provider_location"] == share))

    indexes = {record["id"]: f"{record['container']}/{record['service_metadata']}_metadata" for record in records}
    return Survey(share, frozenset(id for id, index in indexes.items() if Path(f"{directory}/{index}").is_file()))
