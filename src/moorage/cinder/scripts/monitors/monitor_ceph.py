"""Check that Ceph accepts a user's key, and that the user can write to a pool."""

from __future__ import annotations

import argparse
import contextlib
import errno
import json
import re
import socket
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .faults import TIMEOUT, Facts, Fault, Full

KEY_REJECTED = "CephAuthenticationFailed"
NEWER_IMAGE = "an image with Ceph 19.2.6, 20.2.4 or later, such as moorage/cinder:29.0.0-ceph20"
PROBE_OBJECT = "moorage_probe"
"""A plain RADOS object. RBD and Cinder list images from `rbd_directory`, so they never see it."""
_DENIED = (errno.EACCES, errno.EPERM)
_PORTS = {"v2": 3300, "v1": 6789}
_SINGLE_TIMEOUT = 3
_KEY_TYPES = {"AQ": "aes", "Ag": "aes256k"}
"""The first byte of a key is its type, so it shows in the base64 text."""


def check_rbd(options: argparse.Namespace) -> Facts:
    """Connect as the driver does, write to an OSD, and return the pool's capacity."""
    try:
        import rados  # noqa: F401
        import rbd  # noqa: F401 - the driver needs it
    except ImportError:
        raise Fault("ImageMissingDriverDependencies", "the image lacks the Python modules rados and rbd") from None
    conffile = f"/etc/ceph/{options.cluster}.conf"
    with connect(options.user, options.field, conffile, options.cluster) as client:
        check_writable(client, options)
        return _pool_capacity(client, options.pool)


def check_writable(client: Any, options: argparse.Namespace) -> None:
    import rados

    try:
        with client.open_ioctx(options.pool) as pool:
            write_probe(pool)
    except rados.Error as error:
        raise _pool_fault(error.errno, client, options) from None


@contextlib.contextmanager
def connect(user: str, field: str, conffile: str, cluster: str = "ceph", **settings: str) -> Iterator[Any]:
    """Yield a connected client. `settings` override those in `conffile`."""
    import rados

    def new_client(timeout: int, **more: str) -> Any:
        timeouts = dict.fromkeys(("client_mount_timeout", "rados_mon_op_timeout", "rados_osd_op_timeout"), str(timeout))
        return rados.Rados(rados_id=user, clustername=cluster, conffile=conffile, conf={**timeouts, **settings, **more})

    client = new_client(TIMEOUT)
    monitors = client.conf_get("mon_host")
    keyring = client.conf_get("keyring")

    code = _connection_error(client)
    if code == errno.ETIMEDOUT:
        # librados tries several addresses at once, and hides a rejection for as long as any of them is silent.
        singles = (new_client(_SINGLE_TIMEOUT, mon_host=address) for address in _listening(monitors))
        code = errno.EACCES if any(map(_is_rejected, singles)) else code

    if code in _DENIED:
        raise _rejected_key(user, _key_type(keyring))
    if code == errno.EIO:
        raise _unreadable_key(user, _key_type(keyring))
    if code is not None:
        raise _connection_fault(code, monitors, field)

    try:
        yield client
    finally:
        client.shutdown()


def _connection_error(client: Any) -> int | None:
    """Connect, or shut the client down and return the errno."""
    import rados

    try:
        client.connect()
    except rados.Error as error:
        client.shutdown()
        return error.errno or errno.EINVAL
    return None


def _is_rejected(client: Any) -> bool:
    code = _connection_error(client)
    client.shutdown()
    return code in _DENIED


def _listening(monitors: str) -> Iterator[str]:
    """Yield each open port of the monitors as an address with a protocol version, for at most `TIMEOUT` seconds."""
    deadline = time.monotonic() + TIMEOUT
    for monitor in monitors.split(","):
        host, _, port = monitor.partition(":")
        for protocol, default in _PORTS.items():
            if time.monotonic() > deadline:
                return
            try:
                with socket.socket() as connection:
                    connection.settimeout(1)
                    connection.connect((host, int(port or default)))
                    address, number = connection.getpeername()
            except OSError:
                continue
            yield f"{protocol}:{address}:{number}"


def write_probe(pool: Any) -> None:
    import rados

    pool.set_osdmap_full_try()  # otherwise librados holds a write back until the pool has space
    pool.write_full(PROBE_OBJECT, b"\0")
    with contextlib.suppress(rados.ObjectNotFound):  # another pod on this pool has just removed it
        pool.remove_object(PROBE_OBJECT)


def _key_type(keyring: str) -> str | None:
    try:
        start = re.search(r"key = (..)", Path(keyring).read_text())
    except OSError:
        return None
    return _KEY_TYPES.get(start[1]) if start else None


def _rejected_key(user: str, key_type: str | None) -> Fault:
    """Build the fault for a key that Ceph rejects, with advice on its type if that is aes.

    A monitor responds to a forbidden key type as it does to a wrong key.
    """
    fix = f"compare userKey in the key Secret with `ceph auth get-key client.{user}`"
    if key_type == "aes":
        fix += ". If auth_allowed_ciphers in `ceph mon dump` lacks this key's type, aes, change to an aes256k key"

    return Fault(KEY_REJECTED, f"Ceph rejects the key of client.{user}; {fix}")


def _unreadable_key(user: str, key_type: str | None) -> Fault:
    problem = f"the image's Ceph client cannot read the key of client.{user}"
    if key_type == "aes256k":
        return Fault(KEY_REJECTED, f"{problem}, which has type aes256k; set the Cinder's spec.image to {NEWER_IMAGE}")

    return Fault(KEY_REJECTED, f"{problem}; use an image with a newer Ceph client")


def _connection_fault(code: int, monitors: str, field: str) -> Fault:
    problem = "do not respond" if code == errno.ETIMEDOUT else "cannot be resolved or reached"
    return Fault("CephMonitorsUnreachable", f"the Ceph monitors {monitors} {problem}; check them and {field}.networks")


def _pool_fault(code: int | None, client: Any, options: argparse.Namespace) -> Fault:
    user, pool, field = options.user, options.pool, options.field
    if code == errno.ENOENT:
        return Fault("CephPoolNotFound", f'pool "{pool}" does not exist; create it or correct {field}.pool')
    if code in _DENIED:
        fix = f"grant it `osd 'profile rbd pool={pool}'`"
        return Fault("CephAccessDenied", f'client.{user} may not write to pool "{pool}"; {fix}')
    if code in (errno.EDQUOT, errno.ENOSPC):
        quota = "has reached its quota; raise it with `ceph osd pool set-quota`"
        problem = quota if code == errno.EDQUOT else "is on full OSDs; add capacity, and see `ceph health detail`"
        return Full("CephPoolFull", f'pool "{pool}" {problem}', {**_pool_capacity(client, pool), "freeBytes": 0})
    fix = f"check `ceph status` and {field}.networks"
    return Fault("CephOSDsUnreachable", f'the monitors respond, but the OSDs of pool "{pool}" do not; {fix}')


def _pool_capacity(client: Any, name: str) -> Facts:
    """Return the capacity within the pool's quota, or nothing if no manager has reported it."""
    code, output, _ = client.mon_command(json.dumps({"prefix": "df", "detail": "detail", "format": "json"}), b"")
    pools = json.loads(output)["pools"] if code == 0 else []
    stats: Facts = next((pool["stats"] for pool in pools if pool["name"] == name), {})
    used, free = stats.get("stored", 0), stats.get("max_avail", 0)
    if quota := stats.get("quota_bytes"):
        free = max(0, min(free, quota - used))
    return {"totalBytes": used + free, "freeBytes": free} if used + free else {}
