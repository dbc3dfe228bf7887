"""The mount sidecar, the monitor and Cinder's NFS driver, on the kernel's NFS server and client."""

from pathlib import Path

import pytest
from tests.e2e.nfs.pods import nfs_backend, render
from tests.e2e.nfs.server import ADDRESS, CINDER_UID, ROOT, SILENT_ADDRESS

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(1800)]
MIGRATION = {"migrateTo": ["NFS"]}


@pytest.fixture
def volume_pod(start_pod, tmp_path):
    def start(path, address=ADDRESS):
        rendered = render(tmp_path, [nfs_backend("nfs-a", address, path)])
        return start_pod(rendered, "cinder-volume-nfs-a", "mount", "monitor")

    return start


def test_export_is_mounted_until_sigterm(server, volume_pod):
    server.create("/plain")
    pod = volume_pod("/plain")
    status = pod.wait_for_storage()
    assert (status["filesystem"], status["totalBytes"]) == ("nfs4", 8 * 2**30)
    [(share, options)] = pod.mounted()
    assert share == f"{ADDRESS}:/plain"
    assert {"vers=4.1", "soft"} <= options

    pod.stop("mount")
    assert pod.mounted() == []


def test_restarted_sidecar_takes_over_the_mount(server, volume_pod):
    server.create("/kept")
    pod = volume_pod("/kept")
    pod.wait_for_storage()
    pod.stop("mount", "KILL")
    assert len(pod.mounted()) == 1

    # Only a running sidecar can replace the stale mount, and it must not stack a second one on it.
    server.delete("/kept")
    server.create("/kept", access="ro")
    pod.start("mount")
    pod.wait_for_fault("ExportNotWritable")
    assert len(pod.mounted()) == 1


def test_refused_mount_is_retried(server, volume_pod):
    pod = volume_pod("/late")
    assert "No such file or directory" in pod.wait_for_fault("MountRefused")
    assert not pod.may_start()
    server.create("/late")
    pod.wait_for_storage()


def test_corrected_owner_is_noticed(server, volume_pod):
    server.create("/owned", owner=0)
    pod = volume_pod("/owned")
    pod.wait_for_fault("ExportNotWritable")
    server.run("/owned", f"chown {CINDER_UID}:{CINDER_UID} .")
    pod.wait_for_storage()


def test_export_made_writable_is_noticed(server, volume_pod):
    """The client caches the result of access(2) until the directory changes, which an export's options do not cause."""
    server.create("/locked", access="ro")
    pod = volume_pod("/locked")
    pod.wait_for_fault("ExportNotWritable")
    server.set_access("/locked", "rw")
    pod.wait_for_storage()
    server.set_access("/locked", "ro")
    pod.wait_for_fault("ExportNotWritable")


def test_outage_is_reported_and_recovers(server, volume_pod):
    server.create("/outage")
    pod = volume_pod("/outage")
    pod.wait_for_storage()
    server.stop()
    try:
        pod.wait_for_fault("NFSServerUnreachable")
    finally:
        server.start()
    pod.wait_for_storage()


def test_silent_server_is_unreachable(volume_pod):
    assert f"{SILENT_ADDRESS}:/any" in volume_pod("/any", SILENT_ADDRESS).wait_for_fault("NFSServerUnreachable")


def test_full_export_is_reported_and_lets_the_service_start(server, volume_pod):
    server.create("/full", size="1m")
    server.run("/full", "fallocate --length 1M filler")
    pod = volume_pod("/full")
    pod.wait_for_fault("ExportFull")
    assert pod.may_start()
    server.run("/full", "rm filler")
    pod.wait_for_fault("DatabaseUnavailable")  # the next check, since the virtual machine has no database


def test_other_mount_options_work(server, start_pod, tmp_path):
    server.create("/v3")
    server.create("/tcp")
    backends = [
        nfs_backend("nfs-a", ADDRESS, f"{ROOT}/v3", mountOptions="nfsvers=3,nolock,soft"),
        nfs_backend("nfs-b", ADDRESS, "/tcp", mountOptions="nfsvers=4.2,proto=tcp,soft"),
    ]
    pod = start_pod(render(tmp_path, backends, volume=MIGRATION), "cinder-volume-nfs-a", "mount")
    pod.wait_for_shares(f"{ADDRESS}:{ROOT}/v3", f"{ADDRESS}:/tcp")
    [(_, first), (_, second)] = pod.mounted()
    assert "vers=3" in first
    assert "vers=4.2" in second


def test_other_backends_exports_follow_the_list(server, start_pod, tmp_path):
    def rendered(*others):
        backends = [nfs_backend(f"nfs-{path}", address, f"/{path}") for address, path in ((ADDRESS, "own"), *others)]
        return render(tmp_path, backends, volume=MIGRATION)

    for path in ("/own", "/first", "/second"):
        server.create(path)
    silent = (SILENT_ADDRESS, "absent")
    pod = start_pod(rendered(silent, (ADDRESS, "first")), "cinder-volume-nfs-own", "mount", "monitor")
    pod.wait_for_shares(f"{ADDRESS}:/own", f"{ADDRESS}:/first")
    pod.wait_for_storage()

    pod.update(rendered(silent, (ADDRESS, "first"), (ADDRESS, "second")))
    pod.wait_for_shares(f"{ADDRESS}:/own", f"{ADDRESS}:/first", f"{ADDRESS}:/second")

    server.run("/first", "echo data > volume")
    pod.update(rendered(silent, (ADDRESS, "second")))
    pod.wait_for_shares(f"{ADDRESS}:/own", f"{ADDRESS}:/second")
    assert server.run("/first", "cat volume") == "data\n"

    pod.stop("mount")
    assert pod.mounted() == []


def test_driver_creates_a_private_sparse_volume(server, volume_pod):
    server.create("/volumes")
    pod = volume_pod("/volumes")
    pod.wait_for_storage()
    name = pod.python("cinder-volume", Path(__file__).with_name("volume_driver.py").read_text()).split()[-1]
    owner, mode, size, blocks = map(int, server.run("/volumes", f"stat --format '%u %a %s %b' {name}").split())
    assert (owner, mode, size) == (CINDER_UID, 660, 2 * 2**30)
    assert blocks < 100
