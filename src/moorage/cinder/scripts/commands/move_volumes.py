"""Assign the volumes of a dead host to a backend whose storage has their images. Only the database changes.

It takes the arguments of that backend's monitor, and prints a report as one line of JSON. It writes only if
`--confirm` has the digest of that report, and then in one transaction.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import os
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from moorage.cinder.scripts.monitors import monitor, monitor_ceph, monitor_nfs
from moorage.cinder.scripts.monitors.faults import Facts, Fault, Full
from moorage.cinder.scripts.monitors.monitor_database import open_cursor
from moorage.cinder.scripts.monitors.monitor_inventory import SETTLED_MIGRATIONS, read_services, rows

_LISTED = 20
_BATCH = 1000
_MOUNT_SECONDS = 60
_AT_SOURCE = "deleted = 0 AND %s IN (SUBSTRING_INDEX(host, '#', 1), SUBSTRING_INDEX(cluster_name, '#', 1))"
_VOLUMES = f"""
    SELECT id, COALESCE(_name_id, id) AS name_id, size, status, attach_status, provider_location, volume_type_id,
        COALESCE(migration_status, '') AS migration_status, COALESCE(group_id, consistencygroup_id) AS group_id,
        SUBSTRING_INDEX(cluster_name, '#', 1) AS cluster, availability_zone AS zone,
        EXISTS (SELECT 1 FROM snapshots WHERE volume_id = v.id AND deleted = 0) AS has_snapshots
    FROM volumes v WHERE {_AT_SOURCE} ORDER BY id
"""  # noqa: S608 - constants
_OTHER_TYPES = """
    SELECT t.id, t.name, s.value FROM volume_types t JOIN volume_type_extra_specs s ON s.volume_type_id = t.id
    WHERE s.deleted = 0 AND s.key = 'volume_backend_name' AND BINARY s.value <> %s ORDER BY t.name
"""
_GROUP_TABLES = ("groups", "consistencygroups")


@dataclass(frozen=True)
class Storage:
    images: set[str]
    name_template: str
    share: str | None = None

    def obstacle(self, volume: Facts) -> str:
        """Return why this storage may not have the volume's current data, or "" if nothing suggests that."""
        image = self.name_template % volume["name_id"]
        if image not in self.images:
            return f"the backend's storage has no {image}"
        if volume["migration_status"] not in (*SETTLED_MIGRATIONS, "error"):
            return f"its migration is unfinished, so {image} may be a partial copy"

        if self.share and volume["has_snapshots"]:
            return "it has snapshots, which an NFS backend does not support"
        if self.share and volume["attach_status"] == "attached" and volume["provider_location"] != self.share:
            return f"it is attached from {volume['provider_location']}, so {image} may be an outdated copy"
        return ""


def obstacles(volumes: list[Facts], storage: Storage) -> dict[str, str]:
    """Return why volumes must stay, by ID. The members of a group need the same host."""
    found = {volume["id"]: cause for volume in volumes if (cause := storage.obstacle(volume))}
    groups = {volume["group_id"] for volume in volumes if volume["id"] in found} - {None}
    for volume in volumes:
        if volume["group_id"] in groups:
            found.setdefault(volume["id"], f"another volume of its group {volume['group_id']} cannot move")
    return found


def list_images(options: argparse.Namespace) -> set[str]:
    if options.type == "NFS":
        _wait_for_mount(options)
        return set(os.listdir(options.directory))

    import rbd

    conffile = f"/etc/ceph/{options.cluster}.conf"
    with (
        monitor_ceph.connect(options.user, options.field, conffile, options.cluster) as client,
        client.open_ioctx(options.pool) as pool,
    ):
        return set(rbd.RBD().list(pool))


def _wait_for_mount(options: argparse.Namespace) -> None:
    deadline = time.monotonic() + _MOUNT_SECONDS
    while True:
        try:
            monitor_nfs.check_nfs(options)
        except Full:
            return
        except Fault as fault:
            if fault.reason != "ServiceStarting" or time.monotonic() > deadline:
                raise
            time.sleep(1)
        else:
            return


def move(cursor: Any, options: argparse.Namespace, storage: Storage, down_after: int) -> Facts:
    services = [item for item in read_services(cursor, down_after) if item["binary"] == "cinder-volume"]
    target = next((item for item in services if item["host"] == options.host and item["is_up"]), None)
    if target is None:
        raise Fault("HeartbeatStale", f"the service {options.host} is not up")

    volumes = rows(cursor, _VOLUMES, [options.source])
    staying = obstacles(volumes, storage)
    moving = [volume for volume in volumes if volume["id"] not in staying]

    old_ids = _ids_at(cursor, "services", options.source)
    old = [item for item in services if item["id"] in old_ids]
    clusters = {volume["cluster"] for volume in volumes if volume["cluster"]}
    peers = [item for item in services if item in old or item["cluster"] in clusters]
    removed = [] if staying else old

    decided = [options.host, [volume["id"] for volume in moving], sorted(staying), [item["id"] for item in removed]]
    report: Facts = {
        "volumes": len(moving),
        "gib": sum(volume["size"] or 0 for volume in moving),
        "attached": sum(volume["attach_status"] == "attached" for volume in moving),
        "staying": len(staying),
        "obstacles": [f"volume {id}: {cause}" for id, cause in staying.items()][:_LISTED],
        "alive": [item["host"] for item in peers if item["is_up"]],
        "services": [item["host"] for item in removed],
        "warnings": [*_warnings(cursor, moving, target)][:_LISTED],
        "digest": hashlib.sha256(json.dumps(decided).encode()).hexdigest(),
    }
    if options.confirm != report["digest"] or report["alive"]:
        return report

    groups = {volume["group_id"] for volume in moving} - {None}
    for table in _GROUP_TABLES:
        ids = groups if staying else _ids_at(cursor, table, options.source)
        _update(cursor, table, "id", [*ids], _location(target))

    _assign_volumes(cursor, [volume["id"] for volume in moving], target, storage)
    removal = "UPDATE services SET deleted = 1, deleted_at = UTC_TIMESTAMP() WHERE id = %s"
    cursor.executemany(removal, [[item["id"]] for item in removed])
    cursor.connection.commit()
    return {**report, "applied": True}


def _ids_at(cursor: Any, table: str, source: str) -> set[Any]:
    return {row["id"] for row in rows(cursor, f"SELECT id FROM `{table}` WHERE {_AT_SOURCE}", [source])}  # noqa: S608


def _backend(service: Facts) -> str:
    return str(service["host"].partition("@")[2])


def _location(target: Facts) -> Facts:
    return {"host": f"{target['host']}#{_backend(target)}", "cluster_name": None}


def _assign_volumes(cursor: Any, ids: list[str], target: Facts, storage: Storage) -> None:
    values = {**_location(target), "service_uuid": target["uuid"]}
    if storage.share:
        values["provider_location"] = storage.share  # the driver derives the mount point from this spelling

    _update(cursor, "volumes", "id", ids, values)
    _update(cursor, "image_volume_cache_entries", "volume_id", ids, _location(target))


def _update(cursor: Any, table: str, key: str, ids: list[str], values: Facts) -> None:
    assignments = ", ".join(f"{column} = %s" for column in values)
    query = f"UPDATE `{table}` SET {assignments} WHERE {key} IN %s"  # noqa: S608 - constants
    for start in range(0, len(ids), _BATCH):
        cursor.execute(query, [*values.values(), ids[start : start + _BATCH]])


def _warnings(cursor: Any, volumes: list[Facts], target: Facts) -> Iterator[str]:
    effect = "so extending or cloning its volumes can fail"
    for zone in sorted({volume["zone"] for volume in volumes} - {None, target["zone"]}):
        fix = "set backend_availability_zone in the backend's spec.extraOptions"
        yield f'the backend is not in the availability zone "{zone}", {effect}; {fix}'

    used = {volume["volume_type_id"] for volume in volumes}
    for row in rows(cursor, _OTHER_TYPES, [_backend(target)]):
        if row["id"] in used:
            fix = "give the backend that name, or retype them"
            yield f'type "{row["name"]}" needs volume_backend_name "{row["value"]}", {effect}; {fix}'


def main() -> None:
    parser = monitor.argument_parser()
    parser.add_argument("--source", required=True)
    parser.add_argument("--confirm")
    options = parser.parse_args()

    config = monitor.read_config(options.config)
    template = config.get("DEFAULT", "volume_name_template", fallback="volume-%s")
    try:
        storage = Storage(list_images(options), template, options.share)
        with open_cursor() as cursor:
            print(json.dumps(move(cursor, options, storage, monitor.service_down_time(config))))
    except Fault as fault:
        sys.exit(fault.message)


if __name__ == "__main__":
    main()
