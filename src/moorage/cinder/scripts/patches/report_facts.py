"""Report what `moorage cinder audit` needs to prove a repair safe, in the fields that Cinder reserves for drivers."""

from __future__ import annotations

import contextlib
import math
import os
import sys
from collections.abc import Container
from datetime import datetime, timezone
from importlib import import_module
from itertools import islice
from typing import Any

from .cinder_types import (
    CephVolumeDriver,
    NfsVolumeDriver,
    Volume,
)
from .deletion_guards import can_open
from .patching import Function
from .size_guards import QCOW2_HEADER, QCOW2_MAGIC

GIB = 2**30
USER_NAMESPACE = 0
"""Of an RBD snapshot. The others belong to groups, mirrors and the trash."""
STARTED_AT = "moorage_started_at"
"""A capability of each pool. An operation from before this time was interrupted."""
_FORMATS = {QCOW2_MAGIC: "qcow2", b"LUKS": "luks"}
_MAGIC_BYTES = 4
Entry = dict[str, Any]


def initialize_with_start(initialize: Function, manager: Any, *args: Any, **kwargs: Any) -> None:
    initialize(manager, *args, **kwargs)

    # Without fractions of a second, like the times in Cinder's database.
    now = datetime.now(timezone.utc)  # noqa: UP017 - Python 3.10
    manager.extra_capabilities[STARTED_AT] = now.isoformat(timespec="seconds")


def list_images(
    _list_whole: Function,
    driver: CephVolumeDriver,
    cinder_volumes: list[Volume],
    marker: Any,
    limit: int,
    offset: int | None,
    sort_keys: list[str],
    sort_dirs: list[str],
) -> Any:
    """List a page of the pool's images with the audit's facts, including images whose removal has not finished.

    The driver's own list opens every image for any page, and runs `rbd status` for each image of another backend. That
    exceeds the RPC timeout with a few hundred images, so this opens only those on the page.
    """
    paginate = import_module("cinder.volume.volume_utils").paginate_entries_list
    volumes = {volume.id for volume in cinder_volumes}
    encrypted = {volume.name for volume in cinder_volumes if volume.encryption_key_id}

    with import_module("cinder.volume.drivers.rbd").RADOSClient(driver) as client:
        ids = {item["name"]: item["id"] for item in driver.RBDProxy().list2(client.ioctx)}

        def describe(name: str) -> Entry | None:
            try:
                return _image_entry(driver, client, name, volumes, is_encrypted=name in encrypted)
            except driver.rbd.Error:
                return _half_removed_entry(driver, client, name, ids[name])

        if "size" in sort_keys:
            return paginate([*filter(None, map(describe, ids))], marker, limit, offset, sort_keys, sort_dirs)

        references = [{"reference": {"source-name": name}} for name in ids]
        following = paginate(references, marker, sys.maxsize, 0, sort_keys, sort_dirs)
        entries = filter(None, (describe(item["reference"]["source-name"]) for item in following))
        return list(islice(entries, offset or 0, (offset or 0) + limit))


def _image_entry(
    driver: CephVolumeDriver, client: Any, name: str, volume_ids: Container[str], *, is_encrypted: bool
) -> Entry:
    proxy = import_module("cinder.volume.drivers.rbd").RBDVolumeProxy
    with proxy(driver, name, read_only=True, client=client.cluster, ioctx=client.ioctx) as image:
        size = image.size()
        facts: dict[str, Any] = {}
        with contextlib.suppress(driver.rbd.Error):  # a snapshot may be deleted meanwhile
            facts |= _facts_of(image)
            if is_encrypted:
                image.set_snap(None)
                facts["format"] = _format_of(image.read(0, _MAGIC_BYTES))

    volume_id = import_module("cinder.volume.volume_utils").extract_id_from_volume_name(name)
    if volume_id in volume_ids:
        entry = _entry(name, size, volume_id, "already managed")
    elif facts.get("watchers", 1):
        entry = _entry(name, size, None, "volume in use")
    else:
        entry = _entry(name, size, None, "volume marked as deleted" if name.endswith(".deleted") else None)

    return entry | {"extra_info": {key: str(value) for key, value in facts.items()} or None}


def _half_removed_entry(driver: CephVolumeDriver, client: Any, name: str, image_id: str) -> Entry | None:
    with contextlib.suppress(driver.rbd.Error):
        if not can_open(client.ioctx, name):
            return _entry(name, 0, None, "its removal has not finished") | {"extra_info": {"trash_id": image_id}}
    return None


def _format_of(first_bytes: bytes) -> str:
    """Name the format of an encrypted volume. A guest can choose the first bytes of any other."""
    return _FORMATS.get(first_bytes, "")


def _facts_of(image: Any) -> dict[str, int]:
    """Return an image's size in bytes, and its numbers of watchers, clones and users' snapshots.

    A client that opens an image read-only, as this one does, is not among its watchers.
    """
    facts = {"bytes": image.size(), "watchers": len(list(image.watchers_list())), "clones": 0, "snapshots": 0}

    for snapshot in list(image.list_snaps()):
        image.set_snap_by_id(snapshot["id"])
        facts["clones"] += len(list(image.list_children2()))  # includes those in the trash

        # The driver protects the snapshots of users and of clones, but not those of backups.
        name = snapshot["name"]
        if snapshot["namespace"] == USER_NAMESPACE and not name.endswith(".clone_snap"):
            facts["snapshots"] += image.is_protected_snap(name)

    return facts


def list_files(driver: NfsVolumeDriver, volumes: list[Volume], *paging: Any) -> Any:
    """List a page of the files on the mounted exports as manageable volumes, with the audit's facts.

    The NFS driver has no list of its own.
    """
    if not driver._mounted_shares:
        raise import_module("cinder.exception").NfsNoSharesMounted

    ids = {volume.name: volume.id for volume in volumes}
    encrypted = {volume.name for volume in volumes if volume.encryption_key_id}
    entries = []
    paths = {}
    for share in driver._mounted_shares:
        for file in os.scandir(driver._get_mount_point_for_share(share)):
            with contextlib.suppress(FileNotFoundError):
                if file.is_file() and not file.name.startswith("."):
                    reason = "the NFS driver cannot adopt a file"
                    entries.append(_entry(file.name, file.stat().st_size, ids.get(file.name), reason))
                    paths[file.name] = file.path

    page = import_module("cinder.volume.volume_utils").paginate_entries_list(entries, *paging)
    for entry in page:
        name = entry["reference"]["source-name"]
        with contextlib.suppress(OSError):  # a hypervisor can take the file's ownership
            entry["extra_info"] = _file_facts(paths[name], is_encrypted=name in encrypted)

    return page


def _file_facts(path: str, *, is_encrypted: bool) -> dict[str, str]:
    """Return the size of the disk in a file and its format, as far as no guest can have chosen them."""
    with open(path, "rb") as file:
        magic, virtual_size = QCOW2_HEADER.unpack(file.read(QCOW2_HEADER.size).ljust(QCOW2_HEADER.size, b"\0"))

    size = virtual_size if magic == QCOW2_MAGIC else os.path.getsize(path)
    if is_encrypted:
        return {"format": _format_of(magic), "bytes": str(size)}
    return {} if magic == QCOW2_MAGIC else {"bytes": str(size)}


def _entry(name: str, size: int, volume_id: str | None, reason_not_safe: str | None) -> Entry:
    return {
        "reference": {"source-name": name},
        "size": math.ceil(size / GIB),
        "cinder_id": volume_id,
        "safe_to_manage": reason_not_safe is None,
        "reason_not_safe": reason_not_safe,
        "extra_info": None,
    }
