"""A subprocess that starts the embedded API server as `moorage up` does (uvloop), without controllers or a node.

Takes {data, kubeconfig, ready, sync_ms, cidr} and writes the startup time to `ready`. On SIGUSR1 it writes {commits,
revision} to `ready` with the suffix `.stats`. `sync_ms` delays each commit before it is acknowledged. The benchmark
wraps the commit function for this, and the store's code is unchanged.
"""

import asyncio
import gc
import json
import signal
import sqlite3
import sys
import time
from pathlib import Path
from typing import Any

import uvloop

from bench.harness.subprocesses import write_json
from moorage.apiserver.server import Server
from moorage.apiserver.storage import store


def slow_sync(milliseconds: float) -> None:
    """Delay every commit to simulate a disk with slow syncs."""
    original = store._store

    def commit(connection: sqlite3.Connection, batch: list[store.Record]) -> None:
        original(connection, batch)
        time.sleep(milliseconds / 1000)

    store._store = commit


async def _serve(spec: dict[str, Any]) -> None:
    if spec.get("sync_ms"):
        slow_sync(spec["sync_ms"])
    ready, kubeconfig = Path(spec["ready"]), Path(spec["kubeconfig"])
    started, cpu = time.perf_counter(), time.process_time()
    server = Server(Path(spec["data"]), service_cidr=spec.get("cidr", "10.0.0.0/24"))
    await server.start()
    timings = {"start": time.perf_counter() - started, "cpu": time.process_time() - cpu}
    server.kubeconfig(kubeconfig)
    stopped, loop = asyncio.Event(), asyncio.get_running_loop()

    def stats() -> None:
        write_json(
            ready.with_suffix(".stats"),
            {"commits": server.watch_cache.store.commits, "revision": server.watch_cache.revision},
        )

    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stopped.set)
    loop.add_signal_handler(signal.SIGUSR1, stats)
    write_json(ready, timings)
    await stopped.wait()
    await server.stop()


if __name__ == "__main__":
    gc.set_threshold(20_000)  # as the `moorage` command does
    uvloop.run(_serve(json.loads(sys.argv[1])))
