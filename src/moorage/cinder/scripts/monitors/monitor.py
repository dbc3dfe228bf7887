"""Check a volume or backup service's storage, heartbeat and broker, for the kubelet and the operator.

Cinder cannot report these itself: a service whose driver failed to start keeps running, and one that has lost its
storage keeps sending heartbeats.

    /storage  200 once the storage works or is only full. The service starts only then, because its retries are limited.
    /ready    200 while the service can do its work.
    /live     503 if the service is silent although everything that it needs works, so that it is restarted.
    /status   the diagnosis as JSON.
    /moves    the unfinished moves as JSON. They are read on request, so that a restart misses none that just began.
"""

from __future__ import annotations

import argparse
import configparser
import json
import os
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable
from datetime import datetime, timezone
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from . import monitor_broker, monitor_ceph, monitor_database, monitor_inventory, monitor_moves, monitor_nfs
from .faults import TIMEOUT, Facts, Fault, Full

INTERVAL = 10
BROKER_INTERVAL = 20
"""Longer, because the broker logs every login."""
INVENTORY_INTERVAL = 15
RETRY_INTERVAL = 2
HUNG_AFTER = 45
"""Seconds after which a check that has not returned counts as failed. A hard NFS mount blocks without a timeout."""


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

    def repeat(self, settled: Callable[[], bool], interval: float) -> None:
        while True:
            self.once()
            time.sleep(interval if settled() else RETRY_INTERVAL)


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
        self._released = False
        self._silent_since = clock()

    def diagnose(self) -> tuple[Fault | None, bool]:
        """Return the first fault, and whether restarting the service could fix it.

        Only a rising report count is a heartbeat. A service also updates its row when it starts with a broken driver.
        """
        with self._lock:
            now, registry = self._clock(), self.registry.result
            self._released = self._released or self._storage_allows_start()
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
        found["heldBack"] = not self._released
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
        probes = {
            "/storage": self._storage_allows_start(),
            "/ready": fault is None,
            "/live": not restart,
        }
        return probes.get(path, path == "/status")

    def _storage_allows_start(self) -> bool:
        storage = self.storage.result
        return isinstance(storage, Full) or not isinstance(storage, Fault)


def watch_inventory(read: Callable[[], Facts]) -> Callable[[], Facts]:
    """Keep reading the inventory. Return a function that gives the latest one. A failure affects no probe."""
    check = Check(read, Fault("DatabaseUnavailable", "the database does not respond"))
    threading.Thread(target=check.repeat, args=(lambda: True, INVENTORY_INTERVAL), daemon=True).start()

    def latest() -> Facts:
        result = check.result
        if isinstance(result, Fault):
            print(f"volumes are not checked: {result.message}", file=sys.stderr, flush=True)
            return {}
        return {"inventory": result}

    return latest


def serve(monitor: Monitor, host: str, port: int, inventory: Callable[[], Facts] = dict) -> None:
    def respond(path: str) -> tuple[bool, Facts]:
        if path == "/moves":
            return True, {"host": host, **monitor_moves.unfinished_moves(host)}

        found = {"host": host, "unmounted": monitor_nfs.other_mount_errors(), **monitor.status()}
        if path == "/status":
            found.update(inventory())
        return monitor.passes(path), found

    listen(port, respond)


def listen(port: int, respond: Callable[[str], tuple[bool, Facts]]) -> None:
    class Handler(BaseHTTPRequestHandler):
        timeout = TIMEOUT

        def do_GET(self) -> None:
            passes, facts = respond(self.path)
            body = json.dumps(facts).encode()
            self.send_response(200 if passes else 503)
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


def argument_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser()
    parser.add_argument("type", choices=("NFS", "RBD"))
    for name in ("host", "config", "cluster", "user", "pool", "share", "directory", "mount-error"):
        parser.add_argument(f"--{name}")
    parser.add_argument("--binary", default="cinder-volume")
    parser.add_argument("--field", default="spec.rbd", help="the path of the storage's settings, for messages")
    parser.add_argument("--port", type=int)
    parser.add_argument("--restart-after", type=int)
    parser.add_argument("--broker", action="append", help="ignored; the operator of 0.9 passes it during a rollback")
    return parser


def read_config(path: str) -> configparser.ConfigParser:
    config = configparser.ConfigParser(interpolation=None, strict=False)
    config.read(path)
    return config


def service_down_time(config: configparser.ConfigParser) -> int:
    return config.getint("DEFAULT", "service_down_time", fallback=60)


def main() -> None:
    options = argument_parser().parse_args()
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))  # a check may be blocked in librados
    config = read_config(options.config)
    if options.type == "RBD":
        check_storage, silent = monitor_ceph.check_rbd, Fault("CephMonitorsUnreachable", "Ceph does not respond")
    else:
        check_storage, silent = (
            monitor_nfs.check_nfs,
            Fault("NFSServerUnreachable", f"{options.share} does not respond"),
        )
    storage = Check(partial(check_storage, options), silent)
    registry = partial(monitor_database.check_registry, options.host, options.binary)
    monitor = Monitor(
        storage,
        Check(registry, Fault("DatabaseUnavailable", "the database does not respond")),
        Check(partial(monitor_broker.check_broker, config), Fault("BrokerUnreachable", "the broker does not respond")),
        service_down_time(config),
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

    for check, interval in ((storage, INTERVAL), (monitor.registry, INTERVAL), (monitor.broker, BROKER_INTERVAL)):
        threading.Thread(target=check.repeat, args=(settled, interval), daemon=True).start()

    read = partial(monitor_inventory.of_backend, options.host, service_down_time(config), monitor_inventory.utc_now())
    serve(monitor, options.host, options.port, watch_inventory(read) if options.binary == "cinder-volume" else dict)


if __name__ == "__main__":
    main()
