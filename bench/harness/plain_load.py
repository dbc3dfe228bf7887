"""A closed-loop load generator without TLS. It connects once per request because the sidecar sets KeepAlive Off.

Takes {host, port, request, concurrency, seconds} and prints JSON {done, failed, seconds, first_error}. Only responses with status
200 or 201 count.
"""

import asyncio
import json
import sys
import time
from typing import Any, cast

import uvloop


class Request(asyncio.Protocol):
    """One request. `response` holds the bytes received before the server closed the connection."""

    def __init__(self, request: bytes) -> None:
        self._request, self._head = request, b""
        self.response: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        cast(asyncio.Transport, transport).write(self._request)

    def data_received(self, data: bytes) -> None:
        if len(self._head) < 1000:
            self._head += data

    def connection_lost(self, exc: Exception | None) -> None:
        if not self.response.done():
            self.response.set_result(self._head)


async def _run(spec: dict[str, Any]) -> dict[str, Any]:
    loop, request = asyncio.get_running_loop(), spec["request"].encode("latin-1")
    result: dict[str, Any] = {"done": 0, "failed": 0, "first_error": ""}
    started = time.perf_counter()
    deadline = started + spec["seconds"]

    async def worker() -> None:
        while time.perf_counter() < deadline:
            _, protocol = await loop.create_connection(lambda: Request(request), spec["host"], spec["port"])
            head = await protocol.response
            if head[9:12] in (b"200", b"201"):
                result["done"] += 1
            else:
                result["failed"] += 1
                result["first_error"] = result["first_error"] or head.decode("latin-1")

    await asyncio.gather(*(worker() for _ in range(spec["concurrency"])))
    return result | {"seconds": time.perf_counter() - started}


if __name__ == "__main__":
    print(json.dumps(uvloop.run(_run(json.loads(sys.argv[1])))))
