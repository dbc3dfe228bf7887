"""Which process runs `moorage up` on a data directory, and whether it is ready.

Each state is a POSIX lock on one byte of the directory's lock file. The kernel names the holder and releases the lock
when that process exits, so unlike a PID file it cannot become stale or be copied.
"""

import contextlib
import enum
import fcntl
import glob
import os
import struct
from collections.abc import Iterator
from pathlib import Path

from moorage.app.machine.data_lock import LOCK

_FLOCK = struct.Struct("hhqqi4x")
"""Linux's `struct flock`: type, whence, start, length and PID."""


class State(enum.IntEnum):
    RUNNING = 0
    READY = 1


@contextlib.contextmanager
def in_state(lock: int, state: State) -> Iterator[None]:
    """Announce a state of this process. `lock` is the descriptor from `lock_data`."""
    with contextlib.suppress(OSError):  # on NFS, the directory's own lock already covers every byte
        fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, state)
    try:
        yield
    finally:
        fcntl.lockf(lock, fcntl.LOCK_UN, 1, state)


def process_in(data: Path, state: State) -> int | None:
    """Return the PID of the machine if it is in this state. It is 0 or less for a process that is not visible here.

    The machine itself must not call this, because closing any descriptor of the file releases its locks.
    """
    return holder_of(data / LOCK, state)


def running_machines(data: Path) -> dict[int, Path]:
    """Return each machine's PID with its lock file. A machine keeps that file open if its directory is deleted."""
    locks = (data / LOCK, *_deleted_locks(data))
    return {pid: lock for lock in locks if (pid := holder_of(lock, State.RUNNING)) is not None}


def other_machines() -> Iterator[tuple[int, Path]]:
    """Yield the PID and the current data directory of each other machine that this user can see."""
    for descriptor, target in _open_locks():
        pid = int(descriptor.parents[1].name)
        if Path(target).name == LOCK and pid != os.getpid() and _is_held_by(pid, descriptor):
            yield pid, Path(target).parent


def _is_held_by(pid: int, lock: Path) -> bool:
    with contextlib.suppress(OSError):  # another program's file of that name may be of any kind
        return lock.is_file() and holder_of(lock, State.RUNNING) == pid
    return False


def _deleted_locks(data: Path) -> list[Path]:
    return [descriptor for descriptor, target in _open_locks() if target == f"{data.resolve() / LOCK} (deleted)"]


def _open_locks() -> Iterator[tuple[Path, str]]:
    """Yield each descriptor of a lock file with its path, except in containers, where a path names another file."""
    for descriptor in map(Path, glob.iglob("/proc/[0-9]*/fd/*")):
        with contextlib.suppress(OSError):  # the process closed it, or belongs to another user
            target = os.readlink(descriptor)
            is_lock = target.removesuffix(" (deleted)").endswith(f"/{LOCK}")
            if is_lock and (descriptor.parents[1] / "root").samefile("/"):
                yield descriptor, target


def holder_of(lock: Path, state: State) -> int | None:
    try:
        with lock.open("rb") as file:
            found = fcntl.fcntl(file, fcntl.F_GETLK, _FLOCK.pack(fcntl.F_WRLCK, os.SEEK_SET, state, 1, 0))
    except FileNotFoundError, NotADirectoryError:
        return None
    kind, *_, pid = _FLOCK.unpack(found)
    return None if kind == fcntl.F_UNLCK else int(pid)
