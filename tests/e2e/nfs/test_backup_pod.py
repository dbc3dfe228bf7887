"""The backup pod's sidecars and Cinder's NFS backup driver, on the kernel's NFS server and client."""

from pathlib import Path

import pytest
from tests.e2e.nfs.pods import nfs_backend, render
from tests.e2e.nfs.server import ADDRESS, CINDER_UID

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(1800)]


def test_backup_driver_restores_identical_data(server, start_pod, tmp_path):
    target = nfs_backend("backups", ADDRESS, "/backups") | {"kind": "CinderBackupBackend"}
    server.create("/backups")
    rendered = render(tmp_path, [target, nfs_backend("nfs-a", ADDRESS, "/sources")])
    pod = start_pod(rendered, "cinder-backup", "mount", "monitor")
    server.create("/sources")
    server.run("/sources", f"head -c 1M /dev/urandom > source; truncate -s 1M restored; chown {CINDER_UID} *")
    pod.wait_for_shares(f"{ADDRESS}:/backups", f"{ADDRESS}:/sources")
    pod.wait_for_storage()

    pod.python("cinder-backup", Path(__file__).with_name("backup_driver.py").read_text())
    original, restored = server.run("/sources", "sha256sum < source; sha256sum < restored").splitlines()
    assert restored == original
    assert server.run("/backups", "find . -type f -size +1000k -printf %U") == str(CINDER_UID)
