"""Find free loopback ports, and check in /proc that a given process owns a port. Never connects to a port."""

from __future__ import annotations

import contextlib
import functools
import itertools
import os
import random
import socket
from collections.abc import Iterator
from pathlib import Path

from moorage.core.web_ports import port_refusal

_BLOCK = 500
_BLOCK_STARTS = range(16000, 25000, _BLOCK)
"""Below the ephemeral range, where any outgoing connection could take a port before its server starts."""


@functools.cache
def _own_ports() -> Iterator[int]:
    """Reserve a block of ports, so that two processes never choose the same one before either has bound it.

    The reservation is an abstract Unix socket, which the kernel releases when the process exits. The block
    leaves out the ports to which the operator refuses to connect.
    """
    for start in random.SystemRandom().sample(_BLOCK_STARTS, len(_BLOCK_STARTS)):
        with socket.socket(socket.AF_UNIX) as reservation, contextlib.suppress(OSError):
            reservation.bind(f"\0moorage-ports-{start}")
            reservation.detach()
            return itertools.cycle(port for port in range(start, start + _BLOCK) if not port_refusal(port))
    raise OSError(f"{len(_BLOCK_STARTS)} demos or test processes are running already; stop one")


def free_port(host: str = "127.0.0.1") -> int:
    """Find a free TCP port. A port is returned again only after the rest of this process's block."""
    for port in itertools.islice(_own_ports(), _BLOCK):
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind((host, port))
            return port
    raise OSError(f"no free port on {host}")


def free_address(port: int) -> str:
    """A loopback address on which this port is free: for servers whose port is fixed."""
    for _ in range(100):
        address = f"127.77.{random.randrange(256)}.{random.randrange(1, 255)}"
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind((address, port))
            return address
    raise OSError(f"port {port} is taken everywhere")


def _listening(port: int) -> set[str]:
    """Socket inodes that listen on the port, over both address families."""
    inodes = set()
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        for line in Path(table).read_text().splitlines()[1:]:
            cells = line.split()
            if cells[3] == "0A" and int(cells[1].rsplit(":", 1)[1], 16) == port:
                inodes.add(cells[9])
    return inodes


def children(pid: int) -> list[int]:
    """The direct children of a process; none when it has ended."""
    found: list[int] = []
    try:
        tasks = os.listdir(f"/proc/{pid}/task")
    except OSError:
        return []
    for task in tasks:
        try:
            found += [int(child) for child in Path(f"/proc/{pid}/task/{task}/children").read_text().split()]
        except OSError:
            continue
    return found


def _family(pid: int) -> list[int]:
    """The process and its descendants."""
    members = [pid]
    for member in members:
        members += children(member)
    return members


def holds(pid: int, port: int) -> bool:
    """Whether the process, or a child of it, is the one that listens on the port."""
    inodes = {f"socket:[{inode}]" for inode in _listening(port)}
    for member in _family(pid):
        try:
            entries = os.listdir(f"/proc/{member}/fd")
            if any(os.readlink(f"/proc/{member}/fd/{entry}") in inodes for entry in entries):
                return True
        except OSError:
            continue
    return False
