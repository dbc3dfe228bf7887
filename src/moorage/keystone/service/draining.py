"""preStop hooks for federated pods: Apache finishes its requests first, then uWSGI stops."""

from __future__ import annotations

from typing import Final

from moorage.keystone.types.service import KeystoneSpec

SHARED: Final = "/run/keystone"
"""A directory that both containers mount."""
_DRAINING: Final = f"{SHARED}/draining"
"""Locked while the sidecar's hook runs. The kernel releases the lock even if the hook is killed."""
_PYTHON: Final = ("python3", "-I", "-S", "-c")
_PAUSE: Final = """\
import errno, fcntl, os, socket, sys, time
pause, limit = map(float, sys.argv[1:3])
time.sleep(0 if os.environ.get("POD_DRAINED") else pause)
end = time.monotonic() + limit
"""
_ANSWERED: Final = (
    _PAUSE
    + """\
address = os.environ["POD_IP"]
family, table = (socket.AF_INET6, "tcp6") if ":" in address else (socket.AF_INET, "tcp")
raw = socket.inet_pton(family, address)
words = [int.from_bytes(raw[at : at + 4], sys.byteorder) for at in range(0, len(raw), 4)]
here = "".join(map("{:08X}".format, words)) + f":{int(sys.argv[3]):04X}"
def asked():
    with open(f"/proc/net/{table}") as rows:
        return any(cells[1] == here and cells[3] in ("01", "08") for cells in map(str.split, rows))
while asked() and time.monotonic() < end:
    time.sleep(0.1)
"""
)
"""Waits while the port has connections in ESTABLISHED or CLOSE_WAIT, including queued ones."""
_HANDED_OVER: Final = (
    _PAUSE
    + f"""\
def refuses():
    address = os.environ["POD_IP"]
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as link:
        link.settimeout(1)
        return link.connect_ex((address, int(sys.argv[3]))) == errno.ECONNREFUSED
def drained():
    try:
        with open("{_DRAINING}") as lock:
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except FileNotFoundError:
        return refuses() and not os.path.exists("{_DRAINING}")
    except OSError:
        return False
    return True
while not drained() and time.monotonic() < end:
    time.sleep(0.1)
"""
)
"""Waits for the sidecar's lock.

A sidecar without a lock file that refuses connections never started; one with a full queue would time out instead. The
file is checked twice, in case draining begins in between.
"""
_DRAIN: Final = (
    f"rm -f {_DRAINING}; (: >{_DRAINING}.new) && exec 9>{_DRAINING}.new && flock 9 && mv {_DRAINING}.new {_DRAINING}; "
    '[ -n "$POD_DRAINED" ] || sleep "$1"; kill -WINCH 1; '
    'while [ "$(grep -ls "(apache2) [^Z]" /proc/[0-9]*/stat | wc -l)" -gt 1 ]; do sleep 0.1; done'
)
"""Waits for endpoints to drain, then stops Apache gracefully.

SIGTERM would cut off workers, so the hook runs until they exit. It ignores zombies, which Apache reaps only once per
second.
"""
MERCY: Final = 2
"""Seconds that uWSGI workers get after SIGTERM. The same amount is kept in reserve."""


def seconds(spec: KeystoneSpec) -> int:
    return max(0, spec.pods.grace - spec.pods.pre_stop - 2 * MERCY)


def alone(spec: KeystoneSpec, port: int) -> list[str]:
    return [*_PYTHON, _ANSWERED, str(spec.pods.pre_stop), str(seconds(spec)), str(port)]


def behind(spec: KeystoneSpec, port: int) -> list[str]:
    """Return uWSGI's hook, which waits a limited time for the sidecar on `port` to finish."""
    return [*_PYTHON, _HANDED_OVER, str(spec.pods.pre_stop), str(seconds(spec)), str(port)]


def proxy(spec: KeystoneSpec) -> list[str]:
    """Return the sidecar's hook."""
    return ["sh", "-c", _DRAIN, "drain", str(spec.pods.pre_stop)]
