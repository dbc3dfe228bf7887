"""Runs in the Cinder image: interrupt the deletion of a last clone at each of its writes, and then repeat it.

The clone's source is the clone of another deleted volume. Prints how many images each interruption has left.
"""

import contextlib
import itertools
import struct
import subprocess
import sys
import time
from unittest import mock

from in_image import rbd_driver, record, report

WRITES = ("metadata_set", "unprotect_snap", "remove_snap", "remove")
DATA = b"written to the source"


class Killed(BaseException):
    """Passes through every handler of errors, as the end of a process does."""


class Interruption:
    """Ends a deletion before the write with this number, or in the middle of it."""

    def __init__(self, ioctx, number, *, is_midway):
        self.ioctx = ioctx
        self.number = number
        self.is_midway = is_midway
        self.writes = []

    def attribute(self, target, name):
        """Return an attribute of librbd's image or pool, and count it if it is a write."""
        is_counted = name in (("remove_snap", "remove") if self.is_midway else WRITES)
        if not is_counted:
            return getattr(target, name)

        self.writes.append(name)
        if len(self.writes) != self.number:
            return getattr(target, name)

        def die(*arguments):
            if self.is_midway:
                getattr(self, f"begin_{name}")(target, *arguments)
            raise Killed

        return die

    def begin_remove_snap(self, image, snapshot):
        """librbd first moves the snapshot to the image's trash, where it has another name."""
        id = struct.pack("<Q", image.snap_get_id(snapshot))
        self.ioctx.execute(f"rbd_header.{image.id()}", "rbd", "snapshot_trash_add", id)

    def begin_remove(self, _pool, _ioctx, name):
        script = [sys.executable, "/mnt/interrupt_removal.py", "/etc/ceph/ceph.conf", "cinder", "volumes", name]
        subprocess.run(script, check=True)


def delete_until(interruption, driver, volume):
    """Return whether the deletion was interrupted."""
    from cinder.volume.drivers.rbd import RBDVolumeProxy

    pool = driver.RBDProxy()

    class CountedPool:
        def __getattr__(self, name):
            return interruption.attribute(pool, name)

    with (
        mock.patch.object(driver, "RBDProxy", CountedPool),
        mock.patch.object(RBDVolumeProxy, "__getattr__", lambda self, name: interruption.attribute(self.volume, name)),
    ):
        try:
            driver.delete_volume(volume)
        except Killed:
            return True
    return False


def last_clone(driver):
    """Create a chain of three volumes, and delete the first two."""
    from cinder.volume.drivers.rbd import RBDVolumeProxy

    chain = [record(1) for _ in range(3)]
    driver.create_volume(chain[0])
    for source, clone in itertools.pairwise(chain):
        with RBDVolumeProxy(driver, source.name) as image:
            image.write(DATA, 0)
        driver.create_cloned_volume(clone, source)

    for source in chain[:2]:
        driver.delete_volume(source)
    return chain[2]


def delete_while_open(driver, volume, stored):
    """Keep an image open until the deletion waits for it, as Ceph does for a killed service."""
    from cinder.volume.drivers.rbd import RBDVolumeProxy

    from moorage.cinder.scripts.patches import deletion_guards

    with contextlib.ExitStack() as client:
        client.enter_context(RBDVolumeProxy(driver, stored))
        clock = mock.Mock(monotonic=time.monotonic, sleep=lambda _: client.close())

        with mock.patch.object(deletion_guards, "time", clock):
            driver.delete_volume(volume)


def outcomes():
    from cinder.volume.drivers.rbd import RADOSClient

    driver = rbd_driver()

    with RADOSClient(driver) as client:

        def images():
            return set(driver.RBDProxy().list(client.ioctx))

        # An administrator decides about an unrelated image, which can be a volume's only copy.
        unrelated = f"{record(1).name}.deleted"
        driver.RBDProxy().create(client.ioctx, unrelated, 2**20)

        for is_midway in (False, True):
            for number in itertools.count(1):
                earlier = images()
                clone = last_clone(driver)
                interruption = Interruption(client.ioctx, number, is_midway=is_midway)
                if not delete_until(interruption, driver, clone):
                    break

                driver.delete_volume(clone)
                moment = "during" if is_midway else "before"
                yield f"{moment} {interruption.writes[-1]} {number}", len(images() - earlier)

        earlier = images()
        clone = last_clone(driver)
        delete_while_open(driver, clone, min(images() - earlier - {clone.name}))
        yield "open source", len(images() - earlier)

        yield "unrelated image", unrelated in images()


report(outcomes)
