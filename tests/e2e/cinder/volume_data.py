"""Write and read the bytes of volumes where their backends store them, as a hypervisor would."""

import hashlib
import json
import random
import struct
from dataclasses import dataclass

from tests.e2e.cinder.deployment import NFS_SERVER, CinderDeployment

from moorage.cinder.types.backup_backend import KIND

MIB = 2**20


def backup_target(name, type_, block):
    spec = {"cinderRef": {"name": "cinder"}, "type": type_, type_.lower(): block}
    metadata = {"name": name, "namespace": "openstack"}
    return {"apiVersion": "cinder.openstack.c5c3.io/v1alpha1", "kind": KIND.kind, "metadata": metadata, "spec": spec}


@dataclass
class Volumes:
    """Backends named `nfs-X` use export X. Any other uses the pool and the Ceph user of its own name."""

    deployment: CinderDeployment

    async def attach(self, api, *backends):
        """Attach the backends, each with a volume type of its name."""
        for name in backends:
            if name.startswith("nfs-"):
                await api.attach(name, "nfs", {"server": NFS_SERVER, "path": f"/{name.removeprefix('nfs-')}"})
                continue
            self.deployment.ceph.create_pool(name)
            await api.store_key(name, self.deployment.ceph.create_user(name, name))
            # Without a port, a refused login looks like an unreachable monitor and blocks the longest.
            pool = {**self.deployment.pool(name, name), "monitors": [self.deployment.ceph.address]}
            await api.attach(name, "rbd", {**pool, "clusterName": "other"} if name.startswith("other") else pool)
        for name in backends:
            self.deployment.openstack("volume", "type", "create", name, "--property", f"volume_backend_name={name}")
        for name in backends:
            await api.up(name)

    def create(self, name, backend):
        """Create a volume with data at its start and in its middle, and zeros at its end. Returns its digest."""
        self.deployment.openstack("volume", "create", "--size", "1", "--type", backend, name)
        self.deployment.openstack.wait("volume", "show", name)
        self.write(name, name)
        return self.digest(name)

    def write(self, name, seed):
        backend, stored = self._location(name)
        on_nfs = backend.startswith("nfs-")
        file = self.deployment.export(backend.removeprefix("nfs-")) / stored if on_nfs else self._scratch()
        with file.open("r+b" if on_nfs else "wb") as volume:
            volume.truncate(1024 * MIB)
            for offset in (0, 300 * MIB + 17):
                volume.seek(offset)
                volume.write(random.Random(f"{seed}{offset}").randbytes(MIB))
        if not on_nfs:
            self.deployment.ceph.run("rbd", "rm", f"{backend}/{stored}")
            self.deployment.ceph.run("rbd", "import", file, f"{backend}/{stored}")

    def write_end(self, name, seed):
        """Overwrite the last block in place, where a guest keeps its second partition table."""
        backend, stored = self._location(name)
        block = random.Random(seed).randbytes(4096)

        if backend.startswith("nfs-"):
            with (self.deployment.export(backend.removeprefix("nfs-")) / stored).open("r+b") as volume:
                volume.seek(-len(block), 2)
                volume.write(block)
            return

        ceph = self.deployment.ceph
        size = json.loads(ceph.run("rbd", "info", "--format=json", f"{backend}/{stored}"))["size"]
        diff = self._scratch()
        diff.write_bytes(b"rbd diff v1\nw" + struct.pack("<QQ", size - len(block), len(block)) + block + b"e")
        ceph.run("rbd", "import-diff", diff, f"{backend}/{stored}")

    def digest(self, name, length=None):
        """The size and checksum of the whole volume, or the checksum of its first `length` bytes."""
        backend, stored = self._location(name)
        if backend.startswith("nfs-"):
            file = self.deployment.export(backend.removeprefix("nfs-")) / stored
        else:
            file = self._scratch()
            self.deployment.ceph.run("rbd", "export", f"{backend}/{stored}", file)
        with file.open("rb") as volume:
            checksum = hashlib.sha256(volume.read(length)) if length else hashlib.file_digest(volume, "sha256")
            return file.stat().st_size, checksum.hexdigest()

    def move(self, name, backend):
        """Retype the volume, and return the backend on which it ends up."""
        self.deployment.openstack("volume", "set", "--type", backend, "--migration-policy", "on-demand", name)
        self.deployment.openstack.wait("volume", "show", name, limit=300)
        return self._location(name)[0]

    def back_up(self, name, backup):
        self.deployment.openstack("volume", "backup", "create", "--name", backup, name)
        self.deployment.openstack.wait("volume", "backup", "show", backup, limit=300)

    def restore(self, backup, name, backend=None):
        """Restore into the volume, or into a new one on `backend`. Returns its digest."""
        if backend is None:
            self.deployment.openstack("volume", "backup", "restore", "--force", backup, name)
        else:
            source = ("--backup", backup, "--type", backend, name)
            self.deployment.openstack("--os-volume-api-version", "3.47", "volume", "create", *source)
        self.deployment.openstack.wait("volume", "show", name, limit=300)
        self.deployment.openstack.wait("volume", "backup", "show", backup)
        return self.digest(name)

    def _location(self, name):
        volume = self.deployment.openstack.json("volume", "show", name)
        backend = volume["os-vol-host-attr:host"].partition("@")[2].partition("#")[0]
        return backend, f"volume-{volume['os-vol-mig-status-attr:name_id'] or volume['id']}"

    def _scratch(self):
        file = self.deployment.folder / "volume.raw"
        file.unlink(missing_ok=True)
        return file
