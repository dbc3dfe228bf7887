"""Report what `moorage cinder audit` needs to prove a repair safe, in the fields that Cinder reserves for drivers."""

from __future__ import annotations

import contextlib
import math
import os
from datetime import datetime, timezone
from importlib import import_module
from typing import Any

GIB = 2**30
USER_NAMESPACE = 0
"""Of an RBD snapshot. The others belong to groups, mirrors and the trash."""
STARTED_AT = "moorage_started_at"
"""A capability of each pool. An operation from before this time was interrupted."""


def report_facts() -> None:
    _report_start()
    _describe_rbd_images()
    import_module("cinder.volume.drivers.nfs").NfsDriver.get_manageable_volumes = _list_files


def _report_start() -> None:
    # Without fractions of a second, like the times in Cinder's database.
    started_at = datetime.now(timezone.utc).isoformat(timespec="seconds")  # noqa: UP017 - Python 3.10
    manager_class = import_module("cinder.volume.manager").VolumeManager
    initialize = manager_class.__init__

    def initialize_with_start(manager: Any, *args: Any, **kwargs: Any) -> None:
        initialize(manager, *args, **kwargs)
        manager.extra_capabilities[STARTED_AT] = started_at

    manager_class.__init__ = initialize_with_start


def _describe_rbd_images() -> None:
    rbd = import_module("cinder.volume.drivers.rbd")
    list_images = rbd.RBDDriver.get_manageable_volumes

    def list_with_facts(driver: Any, *args: Any, **kwargs: Any) -> Any:
        entries = list_images(driver, *args, **kwargs)

        with rbd.RADOSClient(driver) as client:
            options = {"read_only": True, "client": client.cluster, "ioctx": client.ioctx}
            for entry in entries:
                name = entry["reference"]["source-name"]
                with contextlib.suppress(driver.rbd.Error), rbd.RBDVolumeProxy(driver, name, **options) as image:
                    entry["extra_info"] = {key: str(value) for key, value in _facts_of(image).items()}

        return entries

    rbd.RBDDriver.get_manageable_volumes = list_with_facts


def _facts_of(image: Any) -> dict[str, int]:
    """A client that opens an image read-only, as this one does, is not among its watchers."""
    facts = {"bytes": image.size(), "watchers": len(list(image.watchers_list())), "clones": 0, "snapshots": 0}

    for snapshot in list(image.list_snaps()):
        image.set_snap_by_id(snapshot["id"])
        facts["clones"] += len(list(image.list_children2()))  # includes those in the trash

        # The driver protects the snapshots of users and of clones, but not those of backups.
        name = snapshot["name"]
        if snapshot["namespace"] == USER_NAMESPACE and not name.endswith(".clone_snap"):
            facts["snapshots"] += image.is_protected_snap(name)

    return facts


def _list_files(driver: Any, volumes: Any, *paging: Any) -> Any:
    """The NFS driver has no list of its own."""
    if not driver._mounted_shares:
        raise import_module("cinder.exception").NfsNoSharesMounted

    ids = {volume.name: volume.id for volume in volumes}
    entries = []
    for share in driver._mounted_shares:
        for file in os.scandir(driver._get_mount_point_for_share(share)):
            with contextlib.suppress(FileNotFoundError):
                if file.is_file() and not file.name.startswith("."):
                    entries.append(_entry(file, ids.get(file.name)))

    return import_module("cinder.volume.volume_utils").paginate_entries_list(entries, *paging)


def _entry(file: os.DirEntry[str], volume_id: str | None) -> dict[str, Any]:
    return {
        "reference": {"source-name": file.name},
        "size": math.ceil(file.stat().st_size / GIB),
        "cinder_id": volume_id,
        "safe_to_manage": False,
        "reason_not_safe": "the NFS driver cannot adopt a file",
        "extra_info": None,
    }
