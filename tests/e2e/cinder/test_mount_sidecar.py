"""The mount sidecar as root in the Cinder image, with the real `mount` and `umount`.

The kernel of the test machines has no NFS client, so a `mount.nfs` that bind-mounts a directory stands in for it.
"""

import os
import signal
from pathlib import Path

import pytest
from tests.e2e.cinder.image_python import write_scripts
from tests.real.process import Command, poll

from moorage.app.machine.run import IMAGES
from moorage.cinder.scripts.monitors.monitor_nfs import _mount_fault
from moorage.node.images.store import ImageStore, default_cache

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1200)]
DIRECTORY = "/var/lib/cinder/mnt/export"
HELPER = """#!/bin/sh
printf '%s\\n' "$@" > /mnt/arguments
[ -e /mnt/allowed ] || { echo "mount.nfs: access denied by server while mounting $1" >&2; exit 32; }
exec mount --internal-only --bind /mnt/export "$2"
"""


@pytest.fixture
async def sidecar(tmp_path):
    """Start the sidecar in a mount namespace that outlives it. Yields its PID and that of the namespace's shell."""
    image = await ImageStore(IMAGES, default_cache(), print).prepare("moorage/cinder")
    (tmp_path / "export").mkdir()
    (tmp_path / "export" / "volume-1").write_text("data")
    (tmp_path / "mount.nfs").write_text(HELPER)
    (tmp_path / "mount.nfs").chmod(0o755)
    sandbox = ["bwrap", "--ro-bind", image.root, "/", "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/run"]
    sandbox += ["--tmpfs", "/var/lib/cinder", "--bind", tmp_path, "/mnt", "--cap-add", "ALL", "--die-with-parent"]
    sandbox += [
        "--ro-bind",
        write_scripts(tmp_path),
        "/opt",
        "--ro-bind",
        tmp_path / "mount.nfs",
        "/usr/sbin/mount.nfs",
    ]
    script = 'python3 /opt/mount_nfs.py "$@" & echo $! $$ > /mnt/pids.new; mv /mnt/pids.new /mnt/pids; wait; touch /mnt/exited; exec sleep infinity'
    argv = [*sandbox, "sh", "-c", script, "sh", "nfs.example.com:/a;b$c", DIRECTORY, "nfsvers=4.1,soft", "/mnt/error"]
    process = Command("sidecar", list(map(str, argv)), tmp_path, {"PATH": "/usr/sbin:/usr/bin"}).start()
    try:
        process.wait_until((tmp_path / "pids").exists)
        yield tuple(map(int, (tmp_path / "pids").read_text().split()))
    finally:
        if (tmp_path / "pids").exists() and not (tmp_path / "exited").exists():
            os.kill(int((tmp_path / "pids").read_text().split()[0]), signal.SIGKILL)
        process.stop()


@pytest.mark.case("B44")
def test_a_refused_mount_is_reported_then_retried_and_unmounted_on_sigterm(sidecar, tmp_path):
    pid, namespace = sidecar
    inside = Path(f"/proc/{namespace}/root{DIRECTORY}")
    poll((tmp_path / "error").exists, what="the mount error")
    assert _mount_fault("share", tmp_path / "error").reason == "MountRefused"
    assert inside.stat().st_mode & 0o222 == 0, "Cinder could store volumes in the bare directory"
    share, directory, _, options = (tmp_path / "arguments").read_text().splitlines()
    assert (share, directory) == ("nfs.example.com:/a;b$c", DIRECTORY)
    assert options.endswith("retry=0,nfsvers=4.1,soft")

    (tmp_path / "allowed").touch()
    poll(lambda: not (tmp_path / "error").exists(), what="the retry")
    assert (inside / "volume-1").read_text() == "data"

    os.kill(pid, signal.SIGTERM)
    poll((tmp_path / "exited").exists, what="the sidecar's exit")
    assert list(inside.iterdir()) == []
    assert (tmp_path / "export" / "volume-1").read_text() == "data"
