"""Free the RBD image of a deleted volume once its last clone is deleted.

For each clone, the driver creates the snapshot `CLONE.clone_snap` of the source. It deletes a source that has such a
snapshot by renaming it to `SOURCE.deleted`. Cinder 28 and 29 then return from a clone's deletion without removing either.

The service can be killed at any step of this cleanup, and then repeats the deletion. By then, the images and snapshots that
led from the clone to its sources may be gone. So the cleanup first notes the clone's lineage on each deleted source.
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
from .deletion_guards import can_open, finish_removal, retry_while_busy
from .patching import Function

DELETED = ".deleted"
CLONE_SNAPSHOT = ".clone_snap"
LINEAGE_KEY = "moorage.lineage"
"""The image metadata that holds the names of a lineage, separated by spaces."""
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
        names = [name, *self._with_its_sources(self._source_of(name))]
        return names if len(names) > 1 or self._clone_snapshots(name) else []

    def lineage_of_removed(self, name: str) -> list[str]:
        """Find the lineage of an image whose deletion was interrupted, and which no longer opens."""
        deleted = self._deleted_images()
        for stored in deleted:
            noted = self._noted_lineage(stored)
            if noted[:1] == [name]:
                return noted

        sources = (stored for stored in deleted if name + CLONE_SNAPSHOT in self._clone_snapshots(stored))
        return [name, *self._with_its_sources(next(sources, None))]

    def finish_removals(self) -> None:
        """Finish each interrupted removal of a deleted source. Such an image no longer opens, and has no note."""
        for stored in self._deleted_images():
            finish_removal(self._client.ioctx, stored)

    def free(self, lineage: list[str]) -> None:
        """Remove what only the deleted first image of `lineage` still needed."""
        for name in reversed(lineage):
            self._note_lineage(name + DELETED, lineage)

        for clone, source in zip(lineage, [*lineage[1:], None], strict=True):
            self._remove_if_unused(clone + DELETED)

            # Another snapshot of a live source may belong to a clone that is being created.
            if source is not None:
                self._remove_snapshot_if_unused(source, clone + CLONE_SNAPSHOT)

    def _with_its_sources(self, source: str | None) -> Iterator[str]:
        while source is not None:
            yield source.removesuffix(DELETED)
            source = self._source_of(source) or self._source_of(source + DELETED)  # it may just have been deleted

    def _note_lineage(self, deleted: str, lineage: list[str]) -> None:
        """Write the note if Ceph accepts it. A full pool may refuse it, and needs the cleanup all the more."""
        if not can_open(self._client.ioctx, deleted):
            return

        with logging_errors(self._driver, lineage[0]), self._open(deleted) as image:
            image.metadata_set(LINEAGE_KEY, " ".join(lineage))

    def _noted_lineage(self, deleted: str) -> list[str]:
        with contextlib.suppress(self._not_found, KeyError), self._open(deleted, read_only=True) as image:
            return str(image.metadata_get(LINEAGE_KEY)).split()
        return []

    def _deleted_images(self) -> list[str]:
        return [stored for stored in self._driver.RBDProxy().list(self._client.ioctx) if stored.endswith(DELETED)]

    def _source_of(self, stored: str) -> str | None:
        with contextlib.suppress(self._not_found), self._open(stored, read_only=True) as image:
            pool, source, snapshot = image.parent_info()
            if pool == self._driver.configuration.rbd_pool and snapshot.endswith(CLONE_SNAPSHOT):
                return str(source)
        return None

    def _clone_snapshots(self, stored: str) -> list[str]:
        with contextlib.suppress(self._not_found), self._open(stored, read_only=True) as image:
            return [item["name"] for item in image.list_snaps() if item["name"].endswith(CLONE_SNAPSHOT)]
        return []

    def _remove_if_unused(self, deleted: str) -> None:
        for snapshot in self._clone_snapshots(deleted):
            self._remove_snapshot_if_unused(deleted, snapshot)

        with contextlib.suppress(self._not_found):
            if self._is_needed(deleted):
                return

            retry_while_busy(lambda: self._driver.RBDProxy().remove(self._client.ioctx, deleted))
            LOG.info("Removed image %s, which has no clones left.", deleted)

    def _is_needed(self, deleted: str) -> bool:
        """Whether the image has a snapshot or a clone.

        An interrupted removal of a snapshot leaves it in the image's trash. Ceph removes that one with the image.
        """
        in_trash = self._driver.rbd.RBD_SNAP_NAMESPACE_TYPE_TRASH

        with self._open(deleted, read_only=True) as image:
            has_snapshots = any(item["namespace"] != in_trash for item in image.list_snaps())
            return has_snapshots or bool(list(image.list_children2()))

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
        is_removed = False
        with logging_errors(driver, volume.name):
            is_removed = not can_open(client.ioctx, volume.name)
            lineage = pool.lineage_of_removed(volume.name) if is_removed else pool.lineage(volume.name)

        delete(driver, volume)

        if lineage:
            with _freeing, logging_errors(driver, volume.name):
                if is_removed:
                    pool.finish_removals()
                pool.free(lineage)
