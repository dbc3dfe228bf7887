"""Allocate loopback addresses: 127.96.0.0/12 for pods and 127.112.0.0/12 for Services.

Each process claims a /20 by binding a guard socket to its first address. Two nodes on one machine therefore never
collide, and a claim ends with its process.
"""

import errno
import socket
import zlib
from collections.abc import Iterable
from dataclasses import dataclass, field
from ipaddress import IPv4Address, IPv4Network, ip_address
from pathlib import Path

import structlog

from moorage.core.errors import ExternalError, StorageError
from moorage.process.files import create_directory, write_if_changed

PODS = IPv4Network("127.96.0.0/12")
SERVICES = IPv4Network("127.112.0.0/12")
_BLOCK_PREFIX = 20
_GUARD_PORT = 9
_log = structlog.get_logger("moorage.node")


class AddressesExhausted(ExternalError):
    """No free loopback address is left."""


@dataclass(slots=True)
class Pool:
    """The addresses of one block. The first is reserved for the guard socket."""

    block: IPv4Network
    _guard: socket.socket | None = None
    _taken: dict[str, str] = field(default_factory=dict)
    _next: int = 1

    def take(self, uid: str) -> str:
        """Return the address of `uid`, allocating one if necessary. Raises AddressesExhausted."""
        if uid in self._taken:
            return self._taken[uid]
        used = set(self._taken.values())
        size = self.block.num_addresses - 2
        for step in range(size):
            number = (self._next - 1 + step) % size + 1
            address = str(self.block[number])
            if address not in used:
                self._next = number + 1
                self._taken[uid] = address
                return address
        raise AddressesExhausted(f"block {self.block}", "all addresses are in use")

    def keep(self, uid: str, address: str) -> bool:
        """Reserve an address that `uid` already has. Returns False if it is outside the block or taken."""
        inside = ip_address(address) in self.block and IPv4Address(address) != self.block[0]
        free = self._taken.get(uid, address) == address and address not in {
            value for key, value in self._taken.items() if key != uid
        }
        if inside and free:
            self._taken[uid] = address
        return inside and free

    def release(self, uid: str) -> None:
        self._taken.pop(uid, None)

    def close(self) -> None:
        """Release the block."""
        if self._guard is not None:
            self._guard.close()
            self._guard = None


def claim(network: IPv4Network, memory: Path, *, keep: bool = False) -> Pool:
    """Claim a block of `network`, preferring the one recorded in the file `memory`, and record it.

    Args:
        keep: accept only the recorded block, because stored ClusterIPs never change.

    Raises:
        AddressesExhausted: other processes hold every acceptable block.
        StorageError: the record of the block to keep is damaged.
    """
    noted = _noted(network, memory)
    if noted is None and memory.exists():
        why = f"does not hold a /{_BLOCK_PREFIX} block of {network}"
        if keep:
            fix = (
                "Restore it from a backup, or delete it to choose a block again;"
                " existing Services keep their ClusterIPs"
            )
            raise StorageError(str(memory), why, fix)
        _log.warning("address record is damaged", file=str(memory), why=why, remedy="none needed: it is rewritten")
    for block in [noted] if keep and noted else _candidates(network, memory, noted):
        guard = _guard(str(block[0]))
        if guard is not None:
            create_directory(memory.parent)
            write_if_changed(memory, f"{block}\n".encode(), 0o644)
            return Pool(block, guard)
    what = f"block {noted}" if keep and noted else f"every block of {network}"
    raise AddressesExhausted(what, "claimed by another node on this machine", "Stop that one first")


def _noted(network: IPv4Network, memory: Path) -> IPv4Network | None:
    try:
        noted = IPv4Network(memory.read_text().strip())
    except OSError, ValueError:
        return None
    return noted if noted.subnet_of(network) and noted.num_addresses > 2 else None


def _candidates(network: IPv4Network, memory: Path, noted: IPv4Network | None) -> Iterable[IPv4Network]:
    """Yield the recorded block, then all blocks.

    The start depends on the path, so data directories rarely share one.
    """
    if noted is not None:
        yield noted
    blocks = list(network.subnets(new_prefix=_BLOCK_PREFIX))
    first = zlib.crc32(str(memory).encode()) % len(blocks)
    yield from blocks[first:] + blocks[:first]


def _guard(address: str) -> socket.socket | None:
    """Bind a UDP socket to the discard port, or a fixed high port without root. Returns None if it is taken."""
    for port in (_GUARD_PORT, 50096):
        guard = socket.socket(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_CLOEXEC)
        try:
            guard.bind((address, port))
        except OSError as error:
            guard.close()
            if error.errno == errno.EADDRINUSE:
                return None
            if error.errno != errno.EACCES:
                raise
        else:
            return guard
    return None
