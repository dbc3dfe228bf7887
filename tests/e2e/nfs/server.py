"""The kernel's NFS server in the virtual machine. It squashes root, as servers do by default."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from dataclasses import dataclass, field

from tests.e2e.nfs.vm import VirtualMachine

ADDRESS = "127.0.0.1"
SILENT_ADDRESS = "127.0.0.2"
"""Accepts connections and never responds, as a hung server does."""
CINDER_UID = 42424
ROOT = "/srv/nfs"
_LISTEN_SILENTLY = f"import signal, socket; held = socket.create_server(('{SILENT_ADDRESS}', 2049)); signal.pause()"


@dataclass(frozen=True)
class NFSServer:
    """Paths are those that NFS 4 clients mount. NFS 3 clients put ROOT before them."""

    vm: VirtualMachine
    _filesystem_ids: Iterator[int] = field(default_factory=lambda: itertools.count(1))

    def set_up(self) -> None:
        self.vm.run(f"""
            mount -t nfsd nfsd /proc/fs/nfsd
            mkdir -p {ROOT} /var/lib/nfs/v4recovery
            touch /var/lib/nfs/etab /var/lib/nfs/rmtab
            mount -t tmpfs -o mode=755 tmpfs {ROOT}
            exportfs -i -o ro,fsid=0,no_subtree_check {ADDRESS}:{ROOT}
            printf 'tcp 6\\nudp 17\\n' >> /etc/protocols
            printf 'sunrpc 111/tcp portmapper rpcbind\\nsunrpc 111/udp portmapper rpcbind\\n' >> /etc/services
            mkdir /run/rpcbind
            rpcbind
            rpc.mountd
            python3 -c "{_LISTEN_SILENTLY}" >/dev/null 2>&1 &
        """)
        self.start()

    def start(self) -> None:
        self.vm.run(f"rpc.nfsd --host {ADDRESS} --port 2049 --grace-time 10 --lease-time 10 4")

    def stop(self) -> None:
        self.vm.run("rpc.nfsd 0")

    def create(self, path: str, *, access: str = "rw", owner: int = CINDER_UID, size: str = "8g") -> None:
        """Export a new, empty file system."""
        self.vm.run(f"""
            mkdir -p {ROOT}{path}
            mount -t tmpfs -o size={size},mode=770,uid={owner},gid={owner} tmpfs {ROOT}{path}
            exportfs -i -o {access},fsid={next(self._filesystem_ids)},no_subtree_check {ADDRESS}:{ROOT}{path}
            exportfs -f
        """)

    def set_access(self, path: str, access: str) -> None:
        """Change an export to `ro` or `rw`, without touching its directory or invalidating its file handles."""
        self.vm.run(rf"""
            id=$(sed -n 's|^{ROOT}{path}\s.*fsid=\([0-9]*\).*|\1|p' /var/lib/nfs/etab)
            exportfs -i -o {access},fsid=$id,no_subtree_check {ADDRESS}:{ROOT}{path}
            exportfs -f
        """)

    def delete(self, path: str) -> None:
        self.vm.run(f"exportfs -u {ADDRESS}:{ROOT}{path}; exportfs -f; umount --lazy {ROOT}{path}")

    def run(self, path: str, script: str) -> str:
        """Run a script in an exported directory, on the server's side."""
        return self.vm.run(f"cd {ROOT}{path}; {script}")
