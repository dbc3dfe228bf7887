"""preStop hooks for federated pods: Apache finishes its requests first, then uWSGI stops."""

from typing import Final

from moorage.keystone.types.service import KeystoneSpec
from moorage.openstack.workloads import uwsgi

SHARED: Final = "/run/keystone"
"""A directory that both containers mount."""
_DRAINING: Final = f"{SHARED}/draining"
"""Locked while the sidecar's hook runs. The kernel releases the lock even if the hook is killed."""
_WAIT_FOR_SIDECAR: Final = f"""\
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


def uwsgi_hook(spec: KeystoneSpec, port: int) -> list[str]:
    """Return uWSGI's hook, which waits a limited time for the sidecar on `port` to finish."""
    return uwsgi.drain_hook(spec.pods, port, _WAIT_FOR_SIDECAR)


def proxy_hook(spec: KeystoneSpec) -> list[str]:
    return ["sh", "-c", _DRAIN, "drain", str(spec.pods.pre_stop)]
