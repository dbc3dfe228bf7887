"""Runs in the Cinder image: copy volumes in the ways that a whole Cinder makes hard to arrange.

Prints whether each copy has every byte. The database is mocked.
"""

import io
import subprocess
from pathlib import Path
from unittest import mock

from in_image import ADMIN, load_driver, record, report

MIB = 2**20
QCOW2 = b"QFI\xfb"
SOURCE = Path("/tmp/source")
COPY = Path("/tmp/copy")


def move_of_a_full_qcow2_file():
    from cinder.volume import volume_utils

    SOURCE.write_bytes(QCOW2 + bytes(MIB) + b"end")
    COPY.write_bytes(QCOW2)
    with mock.patch.object(volume_utils, "check_for_odirect_support", return_value=False):
        volume_utils.copy_volume(
            str(SOURCE), str(COPY), 1, "1M", execute=lambda *argv, **_: subprocess.check_call(argv)
        )

    return COPY.read_bytes() == SOURCE.read_bytes()


def move_within_one_directory():
    driver = load_driver("nfs.NfsDriver")
    driver._get_mount_point_for_share = lambda _share: "/tmp"
    source, copy = record(1), record(1)
    copy.provider_location = "127.0.0.1:/a"
    for volume in (source, copy):
        Path(driver.local_path(volume)).write_bytes(b"data")

    name_id = driver.update_migrated_volume(ADMIN, source, copy, "available")["_name_id"]
    Path(driver.local_path(source)).unlink()  # the last step of a move

    return Path(f"/tmp/volume-{name_id or source.id}").exists()


def restore_with_zeros():
    from cinder.backup import manager
    from cinder.backup.drivers.ceph import CephBackupDriver

    def restore(_backup, _volume_id, destination, is_new):
        with SOURCE.open("rb") as source:
            driver = mock.Mock(chunk_size=MIB)
            CephBackupDriver._transfer_data(driver, source, "", destination, "", 2 * MIB, discard_zeros=is_new)

    SOURCE.write_bytes(bytes(MIB) + b"x" * MIB)
    restored = io.BytesIO()
    service = mock.Mock(driver_name="cinder.backup.drivers.ceph.CephBackupDriver")
    service.service().restore = restore
    service._attach_device.return_value = {"device": {"path": restored}}

    volume = record(1)
    with (
        mock.patch("cinder.volume.volume_utils.brick_get_connector_properties"),
        mock.patch("cinder.objects.Volume.get_by_id", return_value=volume),
    ):
        manager.BackupManager._run_restore(service, ADMIN, mock.Mock(), volume, True)

    return restored.getvalue() == SOURCE.read_bytes()


def outcomes():

    for copy in (move_of_a_full_qcow2_file, move_within_one_directory, restore_with_zeros):
        yield copy.__name__, copy()


report(outcomes)
