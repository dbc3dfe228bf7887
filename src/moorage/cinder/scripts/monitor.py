"""Check a volume or backup service's storage, heartbeat and broker, for the kubelet and the operator.

Cinder cannot report these itself: a service whose driver failed to start keeps running, and one that has lost its
storage keeps sending heartbeats.

    /storage  200 once the storage works or is only full. The service starts only then, because its retries are limited.
    /ready    200 while the service can do its work.
    /live     503 if the service is silent although everything that it needs works, so that it is restarted.
    /status   the diagnosis as JSON.
"""

from __future__ import annotations

import argparse
import configparser
import contextlib
import errno
import json
import os
import signal
import socket
import sys
import threading
import time
import uuid
from collections.abc import Callable
from datetime import datetime, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

TIMEOUT = 10
INTERVAL = 10
RETRY_INTERVAL = 2
HUNG_AFTER = 45
"""Seconds after which a check that has not returned counts as failed. A hard NFS mount blocks without a timeout."""

Facts = dict[str, Any]


class Fault(Exception):
    """A failed check, with the reason and message for the backend's condition."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason, self.message = reason, message


class Full(Fault):
    """The storage has no space left. The service must run all the same, because deleting is how users free space."""

    def __init__(self, reason: str, message: str, facts: Facts) -> None:
        super().__init__(reason, message)
        self.facts = facts


class Check:
    """Repeats a function in its own thread and keeps the last result, so that requests never wait for it."""

    def __init__(self, run: Callable[[], Facts], hung: Fault, clock: Callable[[], float] = time.monotonic) -> None:
        self._run, self._hung, self._clock = run, hung, clock
        self._result: Facts | Fault = Fault("ServiceStarting", "the service is starting")
        self._finished = clock()

    @property
    def result(self) -> Facts | Fault:
        return self._hung if self._clock() - self._finished > HUNG_AFTER else self._result

    def once(self) -> None:
        try:
            self._result = self._run()
        except Fault as fault:
            self._result = fault
        except Exception as error:  # noqa: BLE001 - the thread must survive any library error
            self._result = Fault(self._hung.reason, f"the check failed with {type(error).__name__}")
        self._finished = self._clock()

    def repeat(self, settled: Callable[[], bool]) -> None:
        while True:
            self.once()
            time.sleep(INTERVAL if settled() else RETRY_INTERVAL)


def check_rbd(options: argparse.Namespace) -> Facts:
    """Connect as the driver does, read from an OSD, and return the pool's capacity."""
    try:
        import rados
        import rbd  # noqa: F401 - the driver needs it
    except ImportError:
        raise Fault("ImageMissingDriverDependencies", "the image lacks the Python modules rados and rbd") from None
    timeouts = dict.fromkeys(("client_mount_timeout", "rados_mon_op_timeout", "rados_osd_op_timeout"), str(TIMEOUT))
    conf = f"/etc/ceph/{options.cluster}.conf"
    client = rados.Rados(rados_id=options.user, clustername=options.cluster, conffile=conf, conf=timeouts)
    try:
        try:
            client.connect()
        except rados.Error as error:
            raise _connection_fault(error.errno, options.user, client.conf_get("mon_host"), options.field) from None
        try:
            with client.open_ioctx(options.pool) as pool, contextlib.suppress(rados.ObjectNotFound):
                pool.stat("rbd_directory")  # absent until the pool has an image
        except rados.Error as error:
            raise _pool_fault(error.errno, options.user, options.pool, options.field) from None
        return _pool_capacity(client, options.pool)
    finally:
        client.shutdown()


def _connection_fault(code: int | None, user: str, monitors: str, field: str) -> Fault:
    if code in (errno.EACCES, errno.EPERM):
        fix = f"compare userKey in the key Secret with `ceph auth get-key client.{user}`"
        return Fault("CephAuthenticationFailed", f"Ceph rejects the key of client.{user}; {fix}")
    if code == errno.EIO:
        fix = "use an image with a newer Ceph client, or an older key type"
        return Fault("CephAuthenticationFailed", f"the image's Ceph client cannot read the key of client.{user}; {fix}")
    problem = "do not respond" if code == errno.ETIMEDOUT else "cannot be resolved or reached"
    return Fault("CephMonitorsUnreachable", f"the Ceph monitors {monitors} {problem}; check them and {field}.networks")


def _pool_fault(code: int | None, user: str, pool: str, field: str) -> Fault:
    if code == errno.ENOENT:
        return Fault("CephPoolNotFound", f'pool "{pool}" does not exist; create it or correct {field}.pool')
    if code in (errno.EACCES, errno.EPERM):
        fix = f"grant it `osd 'profile rbd pool={pool}'`"
        return Fault("CephAccessDenied", f'client.{user} may not use pool "{pool}"; {fix}')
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


def check_nfs(options: argparse.Namespace) -> Facts:
    """Check that the export is mounted and writable, and return its capacity."""
    mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
    filesystem = {fields[1]: fields[2] for fields in mounts}.get(options.directory)
    if filesystem is None:
        raise _mount_fault(options.share, Path(options.mount_error))
    try:
        usage = os.statvfs(options.directory)
    except OSError as error:
        raise Fault("NFSServerUnreachable", f"{options.share} does not respond: {error.strerror}") from None
    total, free = usage.f_blocks * usage.f_frsize, usage.f_bavail * usage.f_frsize
    facts = {"totalBytes": total, "freeBytes": free, "filesystem": filesystem}
    try:
        _write_probe(Path(options.directory))
    except OSError as error:
        raise _write_fault(error, options.share, facts) from None
    return facts


def _write_probe(directory: Path) -> None:
    """Create, write and remove a file. The NFS client would answer access() from its cache, long after a fix."""
    # The driver's `du` fails if a file vanishes under it, as when a volume is deleted. When it places a new volume it
    # excludes '*snapshot*', so the name limits the harm to a rare capacity report that is a minute late.
    path = directory / f".moorage-probe-not-a-snapshot-{uuid.uuid4().hex}"
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    try:
        with open(descriptor, "wb") as file:
            file.write(os.urandom(4096))  # too large and too random to be stored in the inode
            file.flush()
            os.fsync(descriptor)
    finally:
        path.unlink(missing_ok=True)


def _write_fault(error: OSError, share: str, facts: Facts) -> Fault:
    if error.errno in (errno.ENOSPC, errno.EDQUOT):
        message = f"{share} is full ({error.strerror}); free space on it, or raise its size or quota"
        return Full("ExportFull", message, {**facts, "freeBytes": 0})
    if error.errno in (errno.EACCES, errno.EPERM, errno.EROFS):
        fix = f"export it read-write, owned by UID {os.getuid()} with mode 0770"
        return Fault("ExportNotWritable", f"{share} is not writable; {fix}")
    return Fault("NFSServerUnreachable", f"{share} does not respond: {error.strerror}")


def _mount_fault(share: str, error_file: Path) -> Fault:
    try:
        error = error_file.read_text()
    except FileNotFoundError:
        return Fault("ServiceStarting", f"{share} is being mounted")
    unreachable = ("timed out", "connection refused", "no route", "unreachable", "resolve")
    reason = "NFSServerUnreachable" if any(words in error.lower() for words in unreachable) else "MountRefused"
    return Fault(reason, f"{share} cannot be mounted: {error}")


def check_registry(host: str, binary: str = "cinder-volume") -> Facts:
    """Read the service's heartbeat and its number of volumes from Cinder's database."""
    import pymysql

    url = urlsplit(os.environ["OS_DATABASE__CONNECTION"])
    login: Facts = {
        "user": unquote(url.username or ""),
        "password": unquote(url.password or ""),
        "database": url.path[1:],
    }
    tls: Facts = {name.removeprefix("ssl_"): value for name, value in parse_qsl(url.query) if name.startswith("ssl_")}
    if tls:
        login["ssl"] = {**tls, "check_hostname": tls.get("check_hostname") == "true"}
    try:
        with (
            pymysql.connect(
                host=url.hostname, port=url.port, connect_timeout=TIMEOUT, read_timeout=TIMEOUT, **login
            ) as connection,
            connection.cursor() as cursor,
        ):
            cursor.execute(
                "SELECT report_count, updated_at FROM services WHERE host = %s AND `binary` = %s AND deleted = 0",
                (host, binary),
            )
            reports, updated = cursor.fetchone() or (0, None)
            volumes = _count_volumes(cursor, host) if binary == "cinder-volume" else None
    except pymysql.Error as error:
        message = f"the database at {url.hostname}:{url.port} cannot be read (error {error.args[0]})"
        raise Fault("DatabaseUnavailable", message) from None
    heartbeat = updated.replace(tzinfo=timezone.utc).timestamp() if updated else None  # noqa: UP017 - Python 3.10
    return {"reports": reports, "heartbeat": heartbeat, "volumes": volumes}


def _count_volumes(cursor: Any, host: str) -> int:
    query = "SELECT COUNT(*) FROM volumes WHERE deleted = 0 AND (host = %s OR host LIKE %s)"
    cursor.execute(query, (host, f"{host}#%"))
    return int(cursor.fetchone()[0])


def check_broker(addresses: list[str]) -> Facts:
    for address in addresses:
        host, _, port = address.rpartition(":")
        try:
            socket.create_connection((host.strip("[]"), int(port)), timeout=TIMEOUT / len(addresses)).close()
        except OSError:
            continue
        return {}
    raise Fault("BrokerUnreachable", f"the broker at {', '.join(addresses)} does not accept connections")


class Monitor:
    """Combines the checks into one diagnosis.

    Args:
        down_after: Cinder's `service_down_time`, after which the scheduler stops using a silent service.
        restart_after: seconds of silence after which a restart is requested.
    """

    def __init__(
        self,
        storage: Check,
        registry: Check,
        broker: Check,
        down_after: float,
        restart_after: float,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self.storage, self.registry, self.broker = storage, registry, broker
        self._down_after, self._restart_after, self._clock = down_after, max(restart_after, down_after), clock
        self._lock = threading.Lock()
        self._reports: int | None = None
        self._has_reported = False
        self._silent_since = clock()

    def diagnose(self) -> tuple[Fault | None, bool]:
        """Return the first fault, and whether restarting the service could fix it.

        Only a rising report count is a heartbeat. A service also updates its row when it starts with a broken driver.
        """
        with self._lock:
            now, registry = self._clock(), self.registry.result
            if not isinstance(registry, Fault):
                if self._reports is not None and registry["reports"] not in (0, self._reports):
                    self._has_reported, self._silent_since = True, now
                self._reports = registry["reports"]
            for result in (self.storage.result, registry, self.broker.result):
                if isinstance(result, Fault):
                    self._has_reported, self._silent_since = False, now
                    return result, False
            silence = now - self._silent_since
            if silence > self._down_after:
                message = "the storage works, but the service sends no heartbeat and will be restarted; see its log"
                return Fault("HeartbeatStale", message), silence > self._restart_after
            if not self._has_reported:
                return Fault("ServiceStarting", "waiting for the service's heartbeat"), False
            return None, False

    def status(self) -> Facts:
        fault, _ = self.diagnose()
        found: Facts = {"reason": fault.reason, "message": fault.message} if fault else {}
        for result in (self.storage.result, self.registry.result):
            if not isinstance(result, Fault):
                found.update(result)
            elif isinstance(result, Full):
                found.update(result.facts)
        if heartbeat := found.pop("heartbeat", None):
            found["heartbeatAge"] = max(0.0, datetime.now(timezone.utc).timestamp() - heartbeat)  # noqa: UP017
        return found

    def passes(self, path: str) -> bool:
        """Whether the probe at this path succeeds."""
        fault, restart = self.diagnose()
        storage = self.storage.result
        probes = {
            "/storage": isinstance(storage, Full) or not isinstance(storage, Fault),
            "/ready": fault is None,
            "/live": not restart,
        }
        return probes.get(path, path == "/status")


def serve(monitor: Monitor, host: str, port: int) -> None:
    class Handler(BaseHTTPRequestHandler):
        timeout = TIMEOUT

        def do_GET(self) -> None:
            body = json.dumps({"host": host, **monitor.status()}).encode()
            self.send_response(200 if monitor.passes(self.path) else 503)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: Any) -> None:
            """Do not log probes."""

    class Server(ThreadingHTTPServer):
        address_family = socket.AF_INET6 if ":" in os.environ["POD_IP"] else socket.AF_INET

        def server_bind(self) -> None:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self.socket.bind(self.server_address)  # without the base class's reverse DNS lookup

    Server((os.environ["POD_IP"], port), Handler).serve_forever()


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser()
    parser.add_argument("type", choices=("NFS", "RBD"))
    for name in ("host", "config", "cluster", "user", "pool", "share", "directory", "mount-error"):
        parser.add_argument(f"--{name}")
    parser.add_argument("--binary", default="cinder-volume")
    parser.add_argument("--field", default="spec.rbd", help="the path of the storage's settings, for messages")
    parser.add_argument("--port", type=int)
    parser.add_argument("--restart-after", type=int)
    parser.add_argument("--broker", action="append")
    return parser.parse_args()


def main() -> None:
    options = _arguments()
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))  # a check may be blocked in librados
    config = configparser.ConfigParser(interpolation=None, strict=False)
    config.read(options.config)
    if options.type == "RBD":
        storage = Check(lambda: check_rbd(options), Fault("CephMonitorsUnreachable", "Ceph does not respond"))
    else:
        storage = Check(lambda: check_nfs(options), Fault("NFSServerUnreachable", f"{options.share} does not respond"))
    monitor = Monitor(
        storage,
        Check(
            lambda: check_registry(options.host, options.binary),
            Fault("DatabaseUnavailable", "the database does not respond"),
        ),
        Check(lambda: check_broker(options.broker), Fault("BrokerUnreachable", "the broker does not respond")),
        config.getint("DEFAULT", "service_down_time", fallback=60),
        options.restart_after,
    )
    logged: list[str] = []

    def settled() -> bool:
        fault, _ = monitor.diagnose()
        line = f"{fault.reason}: {fault.message}" if fault else "the service is up"
        if logged != [line]:
            logged[:] = [line]
            print(line, file=sys.stderr, flush=True)
        return fault is None or fault.reason != "ServiceStarting"

    for check in (monitor.storage, monitor.registry, monitor.broker):
        threading.Thread(target=check.repeat, args=(settled,), daemon=True).start()
    serve(monitor, options.host, options.port)


if __name__ == "__main__":
    main()
