"""Debian's kernel in QEMU, for the NFS server and client that the test machines' own kernel lacks.

The guest's root is a container image. It has no network device, so its programs meet on its own loopback. QEMU emulates
the processor, because nested virtualization is often missing or broken.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import re
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from moorage.node.images.store import default_cache

SHARED = Path("/mnt")
"""Where the guest sees `VirtualMachine.shared`."""
MODULES = ("virtio_pci", "9pnet_virtio", "9p", "overlay", "nfsd", "nfsv3", "nfsv4")
SERVER_PROGRAMS = ("exportfs", "rpc.mountd", "rpc.nfsd")
INIT = """\
#!/bin/busybox sh
set -e
/bin/busybox --install -s /bin
for module in /modules/*; do insmod $module; done
mkdir /image /changes /guest
share="mount -t 9p -o trans=virtio,version=9p2000.L,msize=512000"
$share,ro,cache=loose image /image
mount -t tmpfs tmpfs /changes
mkdir /changes/upper /changes/work
mount -t overlay -o lowerdir=/image,upperdir=/changes/upper,workdir=/changes/work overlay /guest
mkdir /guest/image
mount --bind /image /guest/image
cp /bin/busybox /server/* /guest/usr/sbin
$share shared /guest/mnt
mount -t tmpfs tmpfs /guest/run
mount -t proc proc /guest/proc
mount -t sysfs sysfs /guest/sys
mount -t devtmpfs devtmpfs /guest/dev
ip link set lo up
export PATH=/usr/sbin:/usr/bin
exec /bin/switch_root /guest /bin/sh -c 'stty -F /dev/ttyS1 raw -echo; python3 /mnt/agent.py </dev/ttyS1 >/dev/ttyS1; exit'
"""
AGENT = """\
import json, subprocess, sys
print("ready", flush=True)
for line in sys.stdin:
    done = subprocess.run(["sh", "-ec", json.loads(line)], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    print(json.dumps([done.returncode, done.stdout, done.stderr]), flush=True)
"""
"""Runs the scripts that arrive on the second serial port, one JSON string per line."""


@dataclass(frozen=True)
class VirtualMachine:
    qemu: subprocess.Popen[str]
    shared: Path
    console: Path

    def run(self, script: str) -> str:
        """Run a shell script as root and return its output. Raises RuntimeError if it fails."""
        print(json.dumps(script), file=self.qemu.stdin, flush=True)
        code, output, errors = json.loads(self.read_line())
        if code:
            raise RuntimeError(f"{script[:300]} exited with {code}\n{output[-3000:]}{errors[-3000:]}")
        return output

    def read_line(self) -> str:
        if line := self.qemu.stdout.readline():
            return line
        raise RuntimeError(f"the virtual machine has stopped\n{self.console.read_text()[-3000:]}")


@contextlib.contextmanager
def booted(folder: Path, image: Path) -> Iterator[VirtualMachine]:
    """Boot with `image` as the root. The guest also has the unchanged image at /image."""
    kernel, shared, console = _kernel(), folder / "shared", folder / "console.log"
    shared.mkdir()
    (shared / "agent.py").write_text(AGENT)
    argv = [
        *("qemu-system-x86_64", "-accel", "tcg", "-m", "2048", "-no-reboot"),
        *("-nic", "none", "-display", "none", "-monitor", "none", "-serial", f"file:{console}", "-serial", "stdio"),
        *("-kernel", kernel / "vmlinuz", "-initrd", _initrd(kernel, folder)),
        *("-append", "console=ttyS0 quiet panic=-1 mitigations=off"),
        *("-virtfs", f"local,path={image},mount_tag=image,security_model=none,readonly=on"),
        *("-virtfs", f"local,path={shared},mount_tag=shared,security_model=none"),
    ]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as qemu:
        try:
            machine = VirtualMachine(qemu, shared, console)
            machine.read_line()
            yield machine
        finally:
            qemu.kill()


def _output(*argv: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(argv, cwd=cwd, stdout=subprocess.PIPE, text=True, check=True).stdout


def _kernel() -> Path:
    """Debian's current kernel, its modules in load order and the NFS server's programs: unpacked once, not installed."""
    [package] = re.findall(r"Depends: (linux-image-\S+)", _output("apt-cache", "depends", "linux-image-amd64"))
    cache = default_cache().with_name(package)
    cache.parent.mkdir(parents=True, exist_ok=True)
    with cache.with_name(f"{package}.lock").open("w") as guard:
        fcntl.flock(guard, fcntl.LOCK_EX)
        if not (cache / "vmlinuz").exists():
            shutil.rmtree(cache, ignore_errors=True)
            _unpack(package, cache)
    return cache


def _unpack(package: str, cache: Path) -> None:
    files, version = cache / "packages", package.removeprefix("linux-image-")
    for folder in (files, cache / "modules", cache / "server"):
        folder.mkdir(parents=True)
    _output("apt-get", "download", "-qq", "-o", "APT::Sandbox::User=root", package, "nfs-kernel-server", cwd=files)
    for archive in list(files.glob("*.deb")):
        _output("dpkg-deb", "--extract", archive, files)
    _output("depmod", "--basedir", files, version)
    plan = _output("modprobe", "--dirname", files, "--set-version", version, "--show-depends", "--all", *MODULES)
    for number, module in enumerate(dict.fromkeys(re.findall(r"^insmod (\S+)", plan, re.MULTILINE))):
        shutil.copy(module, cache / "modules" / f"{number:02}-{Path(module).name}")
    for program in SERVER_PROGRAMS:
        shutil.copy(files / "usr" / "sbin" / program, cache / "server")
    shutil.copy(files / "boot" / f"vmlinuz-{version}", cache / "vmlinuz")
    shutil.rmtree(files)


def _initrd(kernel: Path, folder: Path) -> Path:
    tree = folder / "initrd"
    for name in ("modules", "server"):
        shutil.copytree(kernel / name, tree / name)
    (tree / "bin").mkdir()
    shutil.copy("/bin/busybox", tree / "bin")
    (tree / "init").write_text(INIT)
    (tree / "init").chmod(0o755)
    _output("sh", "-c", "find . | cpio --create --format=newc --quiet > ../initrd.cpio", cwd=tree)
    return folder / "initrd.cpio"
