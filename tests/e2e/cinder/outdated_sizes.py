"""Runs in the Cinder image: use real drivers on volumes that have 3 GiB on their storage, and 1 GiB in the database.

Usage: outdated_sizes.py [nfs].
Prints the resulting GiB of each operation, and whether the data at 2.5 GiB is still there. The database is mocked.
"""

import os
import sys
from types import SimpleNamespace
from unittest import mock

from in_image import ADMIN, load_driver, rbd_driver, record, report
from oslo_concurrency import processutils

from cinder import exception, objects

GIB = 2**30
OFFSET = 5 * GIB // 2
DATA = b"written after the backup"


def on_rbd():
    from cinder.volume.drivers.rbd import RBDVolumeProxy

    driver = rbd_driver()

    def outdated():
        volume = record(1)
        driver.create_volume(volume)
        driver.extend_volume(volume, 3)
        with RBDVolumeProxy(driver, volume.name) as image:
            image.write(DATA, OFFSET)
        return volume

    def stored(volume):
        with RBDVolumeProxy(driver, volume.name) as image:
            return image.size() // GIB, image.size() > OFFSET and image.read(OFFSET, len(DATA)) == DATA

    for size in (2, 3, 4):
        volume = outdated()
        driver.extend_volume(volume, size)
        yield f"extend to {size}", stored(volume)

    source = outdated()
    for name, depth in (("clone", 5), ("full copy", 0)):
        driver.configuration.rbd_max_clone_depth = depth
        volume = record(2)
        driver.create_cloned_volume(volume, source)
        yield name, stored(volume)

    snapshot = SimpleNamespace(name="snapshot", volume_name=source.name, volume_size=1)
    driver.create_snapshot(snapshot)
    volume = record(2)
    driver.create_volume_from_snapshot(volume, snapshot)
    yield "from a snapshot", stored(volume)

    driver.revert_to_snapshot(ADMIN, source, snapshot)
    yield "revert", stored(source)


def on_nfs():
    driver = load_driver("nfs.NfsDriver")
    driver._execute_as_root = False
    driver._get_mount_point_for_share = lambda _share: "/tmp"
    driver._is_share_eligible = lambda *_: True
    mock.patch("cinder.utils.get_root_helper", return_value="env").start()

    volume = record(1)
    mock.patch.object(objects.Volume, "get_by_id", return_value=volume).start()
    file = os.open(driver.local_path(volume), os.O_RDWR | os.O_CREAT)
    os.truncate(file, 3 * GIB)
    os.pwrite(file, DATA, OFFSET)

    def attempt(operation, argument):
        try:
            operation(volume, argument)
            result = "done"
        except (processutils.ProcessExecutionError, exception.InvalidVolume):
            result = "refused"
        return result, os.fstat(file).st_size // GIB, os.pread(file, len(DATA), OFFSET) == DATA

    yield "connect", attempt(driver.initialize_connection, {})
    for size in (2, 3, 4):
        yield f"extend to {size}", attempt(driver.extend_volume, size)

    volume.size = 4
    yield "connect after the repair", attempt(driver.initialize_connection, {})


report(on_nfs if "nfs" in sys.argv else on_rbd)
