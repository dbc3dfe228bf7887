"""Linux calls that Python omits when it is built against an old C library, as conda's builds are.

Each function prefers Python's own, and raises OSError on failure. The container supervisor loads a copy of this file
by path, so it can import only the standard library.
"""

from __future__ import annotations

import errno
import os
import signal
import sys

_MFD_CLOEXEC = 1
# Older C libraries do not wrap these two calls. Their numbers are the same on x86, Arm, POWER, s390 and RISC-V.
_SYS_PIDFD_SEND_SIGNAL = 424
_SYS_PIDFD_OPEN = 434


def memfd_create(name: str) -> int:
    """Create a file in memory, and return a descriptor that is closed on exec."""
    if hasattr(os, "memfd_create"):
        return os.memfd_create(name)
    return _call("memfd_create", name.encode(), _MFD_CLOEXEC)


def pidfd_open(pid: int) -> int:
    if hasattr(os, "pidfd_open"):
        return os.pidfd_open(pid)
    return _call("syscall", _SYS_PIDFD_OPEN, pid, 0)


def pidfd_send_signal(descriptor: int, number: int) -> None:
    if hasattr(signal, "pidfd_send_signal"):
        signal.pidfd_send_signal(descriptor, number)
    else:
        _call("syscall", _SYS_PIDFD_SEND_SIGNAL, descriptor, number, 0, 0)


def check_calls() -> None:
    """Raise OSError unless each of the calls works on this kernel."""
    os.close(memfd_create("check"))

    with open(pidfd_open(os.getpid()), "rb") as process:
        pidfd_send_signal(process.fileno(), 0)


def _call(name: str, *arguments: int | bytes) -> int:
    import ctypes  # optional in a Python build, and needed only here

    function = getattr(ctypes.CDLL(None, use_errno=True), name, None)
    if function is None or not sys.platform.startswith("linux"):
        raise OSError(errno.ENOSYS, os.strerror(errno.ENOSYS))

    result: int = function(*(ctypes.c_long(item) if isinstance(item, int) else item for item in arguments))
    if result < 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
    return result
