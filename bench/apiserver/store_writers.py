"""A subprocess that runs 64 writers directly against the store, without HTTP or TLS.

Takes {folder, sync_ms, writers, seconds} and prints JSON {done, commits, per_sync}.
"""

import asyncio
import json
import sys
import time
from pathlib import Path
from typing import Any

import uvloop

from bench.harness.serve import slow_sync
from moorage.apiserver.storage.watch_cache import WatchCache


async def _run(spec: dict[str, Any]) -> dict[str, Any]:
    slow_sync(spec["sync_ms"])
    watch_cache = WatchCache(Path(spec["folder"]) / "store.db")
    watch_cache.open()
    deadline, done = time.perf_counter() + spec["seconds"], 0

    async def write(writer: int) -> None:
        nonlocal done
        number = 0
        while time.perf_counter() < deadline:
            number += 1
            obj = {"metadata": {"name": f"c-{writer}-{number}", "namespace": "bench"}, "data": {"payload": "x" * 1024}}
            await watch_cache.write("configmaps", f"bench/c-{writer}-{number}", obj, 0)
            done += 1

    await asyncio.gather(*(write(writer) for writer in range(spec["writers"])))
    commits = watch_cache.store.commits
    watch_cache.close()
    return {"done": done, "commits": commits, "per_sync": done / commits}


if __name__ == "__main__":
    print(json.dumps(uvloop.run(_run(json.loads(sys.argv[1])))))
