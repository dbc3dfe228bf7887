"""Read and write the pools and exports directly, as a hypervisor and a storage administrator would."""

import contextlib
import errno
import hashlib
import json
import math
import os
import random
import re
import struct
import subprocess
from dataclasses import dataclass

from tests.e2e.cinder.ceph_releases import DEFAULT
from tests.e2e.cinder.deployment import FIXED_KEY, CinderDeployment
from tests.real.process import poll

OBJECT = 4 * 2**20
"""The model divides a volume as Ceph does, so that a discard removes whole objects."""
GIB = 2**30
OBJECTS = GIB // OBJECT
"""In one GiB."""
ZEROS = bytes(OBJECT)
LUKS_PAYLOAD_OFFSET = 104
"""Where the header has its own length, in sectors."""


def data_of(seed):
    """The start of an object. Its rest is zeros."""
    return random.Random(seed).randbytes(4096)


def checksums_of(content, gib):
    """Return the bytes of a volume, and the checksum of each object that holds data."""
    return gib * GIB, {number: _checksum(data_of(seed)) for number, seed in content.items()}


def _checksum(data):
    """Zeros at the end do not count, and are quicker to compare than to hash."""
    head, tail = data[:4096], data[4096:]
    return hashlib.sha256(head if ZEROS.startswith(tail) else data).hexdigest()


def _allocated(file, size):
    """Yield the number and the bytes of each object that is not a hole, without any hole at its end."""
    for number in range(size // OBJECT):
        start = number * OBJECT
        if _next_data(file, start) < start + OBJECT:
            has_tail = _next_data(file, start + 4096) < start + OBJECT
            yield number, os.pread(file, OBJECT if has_tail else 4096, start)


def _next_data(file, offset):
    try:
        return os.lseek(file, offset, os.SEEK_DATA)
    except OSError as error:
        if error.errno != errno.ENXIO:
            raise
        return math.inf


def backend_of(volume):
    return volume["os-vol-host-attr:host"].partition("@")[2].partition("#")[0]


def image_of(volume):
    return f"volume-{volume['os-vol-mig-status-attr:name_id'] or volume['id']}"


@dataclass
class Storage:
    """A `store` is a Ceph pool, or `nfs-X` for export X. A `volume` is a record from the API."""

    deployment: CinderDeployment

    def write(self, volume, changes):
        """A seed of None discards the object."""
        if export := self._export(backend_of(volume)):
            with (export / image_of(volume)).open("r+b") as file:
                for number, seed in changes.items():
                    os.pwrite(file.fileno(), bytes(4096) if seed is None else data_of(seed), number * OBJECT)
            return

        records = []
        for number, seed in changes.items():
            if seed is None:
                records.append(b"z" + struct.pack("<QQ", number * OBJECT, OBJECT))
            else:
                records.append(b"w" + struct.pack("<QQ", number * OBJECT, 4096) + data_of(seed))

        self._import(volume, records)

    def write_encrypted(self, volume, changes):
        """Write through qemu, as a guest would. Only an image on Ceph needs a copy, whose changed blocks are put back."""
        path = self._file(volume)
        commands = []
        for number, seed in changes.items():
            block = self.deployment.folder / f"block-{number}"
            block.write_bytes(data_of(seed))
            commands.append(f"write -s {block} {number * OBJECT} 4096")

        is_file = bool(self._export(backend_of(volume)))
        done = self._qemu_io(path, "qcow2" if is_file else "luks", commands)
        assert done.returncode == 0, done.stderr

        if not is_file:
            with path.open("rb") as file:
                header = int.from_bytes(os.pread(file.fileno(), 4, LUKS_PAYLOAD_OFFSET)) * 512
                offsets = [header + number * OBJECT for number in changes]
                blocks = [struct.pack("<QQ", start, 4096) + os.pread(file.fileno(), 4096, start) for start in offsets]
            self._import(volume, [b"w" + block for block in blocks])

    def decrypts_to(self, volume, format, content):
        """Whether qemu opens the volume in this format, and reads the content and the last object.

        On Ceph, the header of a volume that has been extended takes the end of that object.
        """
        reads = [f"read -v {number * OBJECT} 4096" for number in content]
        done = self._qemu_io(self._file(volume), format, [*reads, f"read {volume['size'] * GIB - OBJECT} 4096"])
        dumped = re.findall(r"^[0-9a-f]{8}:  ((?:[0-9a-f]{2} ){16})", done.stdout, re.MULTILINE)
        return done.returncode == 0 and bytes.fromhex("".join(dumped)) == b"".join(map(data_of, content.values()))

    def _qemu_io(self, path, format, commands):
        secret = f"secret,id=key,data={FIXED_KEY['key_manager']['fixed_key']}"
        key = "encrypt.key-secret" if format == "qcow2" else "key-secret"
        options = f"driver={format},{key}=key,file.filename={path},file.locking=off"

        folder = self.deployment.folder
        sandbox = ["bwrap", "--ro-bind", DEFAULT.image_root(), "/", "--dev", "/dev", "--tmpfs", "/tmp"]
        argv = [*sandbox, "--bind", folder, folder, "qemu-io", "--object", secret, "--image-opts", options]
        argv += [word for command in ("length", *commands) for word in ("-c", command)]
        return subprocess.run(argv, capture_output=True, text=True, check=False)

    def fill(self, volume, data):
        self._import(volume, [b"w" + struct.pack("<QQ", 0, len(data)) + data])

    def _import(self, volume, records):
        diff = self._scratch()
        diff.write_bytes(b"rbd diff v1\n" + b"".join(records) + b"e")
        self.deployment.ceph.run("rbd", "import-diff", diff, f"{backend_of(volume)}/{image_of(volume)}")

    def checksums(self, volume):
        """Read every byte, and return what `checksums_of` predicts."""
        path = self._file(volume)
        size = path.stat().st_size
        with path.open("rb") as file:
            objects = _allocated(file.fileno(), size)
            return size, {number: _checksum(data) for number, data in objects if not ZEROS.startswith(data)}

    def state(self, store):
        """A value that changes when data is added or removed."""
        if export := self._export(store):
            return subprocess.run(
                ["find", export, "-name", "volume*", "-printf", "%p %T@"], capture_output=True, check=False
            ).stdout

        names = self.deployment.ceph.run("rados", "ls", "--pool", store).split()
        return {name for name in names if name.startswith("rbd_data.")}

    def names(self, store):
        """The images, also those in the trash, or the files."""
        if export := self._export(store):
            return {path.name.removesuffix(".info") for path in export.rglob("volume*")}  # of a cloned volume

        trash = json.loads(self.deployment.ceph.run("rbd", "trash", "ls", "--all", "--format=json", store))
        return {*self.deployment.ceph.images(store), *(item["name"] for item in trash)}

    @contextlib.contextmanager
    def filled(self, pool):
        """Lower a Ceph pool's quota until it refuses writes."""
        ceph = self.deployment.ceph

        def set_quota(objects):
            ceph.run("ceph", "osd", "pool", "set-quota", pool, "max_objects", str(objects))
            poll(lambda: is_full() == bool(objects), what=f"a quota of {objects}", limit=120, interval=1)

        def is_full():
            pools = json.loads(ceph.run("ceph", "osd", "pool", "ls", "detail", "--format=json"))
            return any(item["pool_name"] == pool and "full" in item["flags_names"].split(",") for item in pools)

        set_quota(1)
        try:
            yield
        finally:
            set_quota(0)

    def _file(self, volume):
        """Return the volume's file, or a copy of its image."""
        if export := self._export(backend_of(volume)):
            return export / image_of(volume)

        path = self._scratch()
        self.deployment.ceph.run("rbd", "export", f"{backend_of(volume)}/{image_of(volume)}", path)
        return path

    def _export(self, store):
        return self.deployment.export(store.removeprefix("nfs-")) if store.startswith("nfs-") else None

    def _scratch(self):
        file = self.deployment.folder / "volume.raw"
        file.unlink(missing_ok=True)
        return file
