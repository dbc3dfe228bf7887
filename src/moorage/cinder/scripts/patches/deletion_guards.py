"""Finish the removal of an RBD image after its client was killed.

If the client was removing the image, Ceph still lists it, but nobody can open it. Cinder concludes that it is gone,
and drops the record. If the client was backing it up, the image is still busy when Cinder deletes it.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable
from importlib import import_module
from typing import Any

from .cinder_types import (
    CephVolumeDriver,
    Volume,
)
from .patching import Function, nonblocking

BUSY_SECONDS = 45
"""Ceph keeps an image open for 30 seconds after its client has died."""


def can_open(ioctx: Any, name: str) -> bool:
    rbd = import_module("rbd")
    try:
        nonblocking(rbd.Image)(ioctx, name, read_only=True).close()
    except rbd.ImageNotFound:
        return False
    return True


def retry_while_busy(remove: Callable[[], None]) -> None:
    """Repeat the removal of an RBD image until Ceph has given up on a client that died with the image open."""
    rbd = import_module("rbd")
    deadline = time.monotonic() + BUSY_SECONDS

    while True:
        try:
            remove()
            return
        except rbd.ImageBusy:
            if time.monotonic() > deadline:
                raise
            time.sleep(1)


def finish_removal(ioctx: Any, name: str) -> None:
    """Finish the interrupted removal of an RBD image. Leave the image alone if it is whole or gone."""
    rbd = import_module("rbd")

    def remove_unless_whole() -> None:
        if not can_open(ioctx, name):
            nonblocking(rbd.RBD()).remove(ioctx, name)

    with contextlib.suppress(rbd.ImageNotFound):
        retry_while_busy(remove_unless_whole)


def delete_volume_fully(delete: Function, driver: CephVolumeDriver, volume: Volume) -> None:
    with import_module("cinder.volume.drivers.rbd").RADOSClient(driver) as client:
        finish_removal(client.ioctx, volume.name)

    is_copy_for_backup = not volume.use_quota and volume.status == "backing-up"
    if is_copy_for_backup:
        _delete_copy_for_backup(delete, driver, volume)
    else:
        delete(driver, volume)


def _delete_copy_for_backup(delete: Function, driver: CephVolumeDriver, volume: Volume) -> None:
    """Delete the temporary volume that a backup has read, or fail so that it becomes `error_deleting`.

    Cinder asks only once. After `VolumeIsBusy` it would make the copy `available`, which hides it from the audit.
    """

    def delete_or_raise_image_busy() -> None:
        try:
            delete(driver, volume)
        except import_module("cinder.exception").VolumeIsBusy as error:
            raise import_module("rbd").ImageBusy(f"{volume.name} is still open") from error

    retry_while_busy(delete_or_raise_image_busy)
