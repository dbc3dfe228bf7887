"""A private Ceph cluster from Debian's packages, on loopback: one monitor, one manager and one OSD."""

import json
import os
import platform
import shlex
import signal
import subprocess
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from moorage.demo.servers.ports import free_address, holds
from moorage.demo.servers.process import Command, Process
from moorage.demo.servers.suite import Suite

CEPH_20 = Suite("forky", ("ceph-common", "ceph-mgr", "ceph-mon", "ceph-osd"))
"""A new monitor of this release allows only keys of type aes256k."""
PORT = 3300
"""The monitor uses the standard port on a loopback address of its own.

For a bare `host:port` with any port but 3300 or 6789, librados tries both protocol versions. A wrong key then ends in
a timeout instead of "Permission denied".
"""
LIMIT = 120
"""Seconds that a daemon or command may take on a busy machine."""

CONF = """\
[global]
fsid = {fsid}
mon host = {addresses}
public addr = {host}
cluster addr = {host}
keyring = {folder}/keyring
run dir = {folder}
crash dir = {folder}
admin socket =
log file =
mon cluster log file = {folder}/cluster.log
osd pool default size = 1
mon data avail crit = 1
# By default, each new pool, user or snapshot waits for up to a second.
paxos propose interval = 0.05
[mon]
mon data = {folder}/mon
keyring = {folder}/mon/keyring
log to stderr = true
[osd]
osd data = {folder}/osd
log to stderr = true
# BlueStore on a sparse file keeps its data when the OSD is killed, and uses disk only for what is written.
bluestore block size = {size}
bluestore cache autotune = false
bluestore cache size = 67108864
[mgr]
mgr data = {folder}/mgr
log to stderr = true
# Capacity statistics need no Python module.
mgr module path = {folder}/mgr
"""
CAPS = {
    "mon.": {"mon": "allow *"},
    "client.admin": {"mon": "allow *", "osd": "allow *", "mgr": "allow *"},
    "osd.0": {"mon": "allow profile osd", "osd": "allow *", "mgr": "allow profile osd"},
    "mgr.x": {"mon": "allow profile mgr", "osd": "allow *"},
}


@dataclass
class Ceph:
    """The cluster. User names are given without `client.`."""

    folder: Path
    address: str = field(default_factory=lambda: free_address(PORT))
    fsid: str = field(default_factory=lambda: str(uuid.uuid4()))
    host: str = "127.0.0.1"
    """The address of the OSD and the manager."""
    suite: Suite | None = None
    """The source of the programs, if not the host."""
    _daemons: dict[str, Process] = field(default_factory=dict)

    @property
    def monitor(self) -> str:
        return f"{self.address}:{PORT}"

    @property
    def conf(self) -> Path:
        """The administrator's ceph.conf, for `CEPH_CONF` or `ceph --conf`."""
        return self.folder / "ceph.conf"

    def write_tools(self) -> Path:
        """Return a directory for PATH, with the administrator's commands in the cluster's own release."""
        folder = self.folder / "bin"
        folder.mkdir(exist_ok=True)

        for name in ("ceph", "ceph-authtool", "rados", "rbd"):
            command = shlex.join(self._argv(f"/usr/bin/{name}"))
            (folder / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
            (folder / name).chmod(0o755)

        return folder

    def run(self, *argv: str | Path) -> str:
        """Run a Ceph program, such as `ceph` or `rbd`, as the administrator and return its output."""
        result = subprocess.run(
            self._argv(*argv), env=self._environment, capture_output=True, text=True, check=False, timeout=LIMIT
        )
        if result.returncode:
            raise RuntimeError(f"{' '.join(map(str, argv))} exited with {result.returncode}\n{result.stderr[-3000:]}")
        return result.stdout

    def create_pool(self, name: str) -> None:
        self.run("ceph", "osd", "pool", "create", name, "1", "1")
        self.run("rbd", "pool", "init", name)

    def create_user(self, name: str, *pools: str) -> str:
        """Create a user with `profile rbd` on the pools, and return its key."""
        profiles = ", ".join(f"profile rbd pool={pool}" for pool in pools)
        caps = ("mon", "profile rbd", "osd", profiles, "mgr", profiles)
        return self.run("ceph", "auth", "get-or-create-key", f"client.{name}", *caps).strip()

    def key(self, name: str) -> str:
        return self.run("ceph", "auth", "get-key", f"client.{name}").strip()

    def rotate_key(self, name: str) -> str:
        """Replace the user's key and keep its caps. The old key stops working for new connections at once."""
        keyring = self.folder / f"{name}.keyring"
        self.run("ceph", "auth", "get", f"client.{name}", "-o", keyring)
        key = self.run("ceph-authtool", "--gen-print-key").strip()
        keyring.write_text(keyring.read_text().replace(self.key(name), key))
        self.run("ceph", "auth", "import", "-i", keyring)
        return key

    def key_types(self) -> list[str]:
        """The types that the monitor allows. Needs Ceph 20."""
        return [cipher["name"] for cipher in self._query("mon", "dump")["auth_allowed_ciphers"]]

    def images(self, pool: str) -> list[str]:
        return sorted(json.loads(self.run("rbd", "ls", "--format", "json", pool)))

    def start_monitor(self) -> None:
        daemon = self._start("mon", "a")
        daemon.wait_until(lambda: holds(daemon.pid, PORT), limit=LIMIT)
        self.run("ceph", "mon", "stat")

    def stop_monitor(self) -> None:
        self._daemons.pop("mon").stop()

    def start_osd(self) -> None:
        before = self._osd()["up_from"]
        self._start("osd", "0").wait_until(lambda: self._osd()["up_from"] > before, limit=LIMIT)

    def stop_osd(self) -> None:
        self._daemons.pop("osd").stop()

    def create(self) -> None:
        """Format and start the daemons, and wait until the cluster reports its capacity."""
        for name in ("mon", "osd", "mgr"):
            (self.folder / name).mkdir(parents=True)
        addresses = f"[v2:{self.monitor}]"
        self.conf.write_text(
            CONF.format(fsid=self.fsid, addresses=addresses, host=self.host, folder=self.folder, size=20 * 2**30)
        )

        keyring = self.folder / "keyring"
        monmap = self.folder / "monmap"
        osd_id = str(uuid.uuid4())

        self.run("ceph-authtool", "--create-keyring", keyring)
        for name, caps in CAPS.items():
            options = [word for service, cap in caps.items() for word in ("--cap", service, cap)]
            self.run("ceph-authtool", keyring, "--name", name, "--gen-key", *options)

        self.run("monmaptool", "--create", "--fsid", self.fsid, "--addv", "a", addresses, monmap)
        self.run("ceph-mon", "-i", "a", "--mkfs", "--monmap", monmap, "--keyring", keyring)
        self.start_monitor()

        manager = self._start("mgr", "x")
        self.run("ceph", "osd", "new", osd_id, "0")
        self.run("ceph-osd", "-i", "0", "--mkfs", "--osd-uuid", osd_id, "--no-mon-config")
        self.start_osd()

        manager.wait_until(lambda: self._query("df")["stats"]["total_bytes"] > 0, limit=LIMIT)

    def stop(self) -> None:
        while self._daemons:
            self._daemons.popitem()[1].stop()

    @property
    def _environment(self) -> dict[str, str]:
        return {"PATH": os.defpath, "CEPH_CONF": str(self.conf)}

    def _argv(self, *argv: str | Path) -> list[str]:
        return self.suite.argv(*argv) if self.suite else [*map(str, argv)]

    def _start(self, kind: str, name: str) -> Process:
        argv = [f"ceph-{kind}", "-i", name, "--foreground"]
        if self.suite:  # Debian's Ceph 20 has a relative default, which works only from the root directory
            argv.append(f"--osd-class-dir=/usr/lib/{platform.machine()}-linux-gnu/rados-classes")

        command = Command(kind, argv, self.folder, self._environment, signal.SIGKILL)
        self._daemons[kind] = self.suite.start(command) if self.suite else command.start()
        return self._daemons[kind]

    def _query(self, *words: str) -> Any:
        return json.loads(self.run("ceph", *words, "--format", "json"))

    def _osd(self) -> Any:
        return self._query("osd", "dump")["osds"][0]


@contextmanager
def ceph(folder: Path, *, host: str = "", suite: Suite | None = None) -> Iterator[Ceph]:
    """Serve an empty cluster with 20 GiB of thin capacity, on `host` or on loopback."""
    cluster = Ceph(folder, address=host, host=host, suite=suite) if host else Ceph(folder, suite=suite)
    try:
        cluster.create()
        yield cluster
    finally:
        cluster.stop()
