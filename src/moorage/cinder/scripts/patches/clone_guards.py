"""Free the RBD image of a deleted volume once its last clone is deleted.

For each clone, the driver creates the snapshot `CLONE.clone_snap` of the source. It deletes a source that has such a
snapshot by renaming it to `SOURCE.deleted`. Cinder 28 and 29 then return from a clone's deletion without removing either.
"""

from __future__ import annotations

import contextlib
import logging
import threading
from collections.abc import Iterator
from importlib import import_module
from typing import Any

from .cinder_types import (
    CephVolumeDriver,
    Volume,
)
from .deletion_guards import can_open
from .patching import Function

DELETED = ".deleted"
CLONE_SNAPSHOT = ".clone_snap"
LOG = logging.getLogger("cinder.moorage")
_freeing = threading.Lock()  # a source and its clones are often deleted together


class Pool:
    """The images of a driver. A `name` is that of a volume's image before its deletion."""

    def __init__(self, driver: CephVolumeDriver, client: Any) -> None:
        self._driver = driver
        self._client = client
        self._not_found = driver.rbd.ImageNotFound

    def lineage(self, name: str) -> list[str]:
        """List the image and its sources, nearest first. Empty if it is neither a clone nor a source."""
        names = [name]
        source = self._source_of(name) or self._source_of_removed(name)
        while source is not None:
            names.append(source.removesuffix(DELETED))
            source = self._source_of(source) or self._source_of(source + DELETED)  # it may just have been deleted

        return names if len(names) > 1 or self._clone_snapshots(name) else []

    def free(self, lineage: list[str]) -> None:
        """Remove what only the deleted first image of `lineage` still needed."""
        for clone, source in zip(lineage, [*lineage[1:], None], strict=True):
            self._remove_if_unused(clone + DELETED)

            # Another snapshot of a live source may belong to a clone that is being created.
            if source is not None:
                self._remove_snapshot_if_unused(source, clone + CLONE_SNAPSHOT)

    def _source_of(self, stored: str) -> str | None:
        with contextlib.suppress(self._not_found), self._open(stored, read_only=True) as image:
            pool, source, snapshot = image.parent_info()
            if pool == self._driver.configuration.rbd_pool and snapshot.endswith(CLONE_SNAPSHOT):
                return str(source)
        return None

    def _source_of_removed(self, name: str) -> str | None:
        """Find the deleted source of a clone whose own deletion was interrupted, and which no longer opens."""
        if can_open(self._client.ioctx, name):
            return None

        deleted = [stored for stored in self._driver.RBDProxy().list(self._client.ioctx) if stored.endswith(DELETED)]
        return next((stored for stored in deleted if name + CLONE_SNAPSHOT in self._clone_snapshots(stored)), None)

    def _clone_snapshots(self, stored: str) -> list[str]:
        with contextlib.suppress(self._not_found), self._open(stored, read_only=True) as image:
            return [item["name"] for item in image.list_snaps() if item["name"].endswith(CLONE_SNAPSHOT)]
        return []

    def _remove_if_unused(self, deleted: str) -> None:
        for snapshot in self._clone_snapshots(deleted):
            self._remove_snapshot_if_unused(deleted, snapshot)

        with contextlib.suppress(self._not_found):
            with self._open(deleted, read_only=True) as image:
                if list(image.list_snaps()):
                    return

            self._driver.RBDProxy().remove(self._client.ioctx, deleted)
            LOG.info("Removed image %s, which has no clones left.", deleted)

    def _remove_snapshot_if_unused(self, stored: str, snapshot: str) -> None:
        with contextlib.suppress(self._not_found):
            with self._open(stored, snapshot=snapshot, read_only=True) as image:
                if list(image.list_children2()):  # includes those in the trash
                    return

            with self._open(stored) as image:
                if image.is_protected_snap(snapshot):
                    image.unprotect_snap(snapshot)
                image.remove_snap(snapshot)

    def _open(self, stored: str, **options: Any) -> Any:
        proxy = import_module("cinder.volume.drivers.rbd").RBDVolumeProxy
        return proxy(self._driver, stored, client=self._client.cluster, ioctx=self._client.ioctx, **options)


@contextlib.contextmanager
def logging_errors(driver: CephVolumeDriver, name: str) -> Iterator[None]:
    """Log and suppress the Ceph errors of a cleanup.

    A failed cleanup must not fail the deletion, or a move would keep pointing to the source that it has deleted.
    """
    try:
        yield
    except (driver.rbd.Error, driver.rados.Error):
        LOG.exception("Deleting image %s may leave a .deleted image behind.", name)


def delete_and_free(delete: Function, driver: CephVolumeDriver, volume: Volume) -> None:
    with import_module("cinder.volume.drivers.rbd").RADOSClient(driver) as client:
        pool = Pool(driver, client)
        lineage = []
        with logging_errors(driver, volume.name):
            lineage = pool.lineage(volume.name)

        delete(driver, volume)

        if lineage:
            with _freeing, logging_errors(driver, volume.name):
                pool.free(lineage)
