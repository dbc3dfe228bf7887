"""A subprocess that replaces Keystone behind the sidecar with a fixed response, so every request costs the same.

Takes {socket, ready}. Serves `200 OK` on a Unix socket with one connection per request, as uWSGI does.
"""

import asyncio
import json
import signal
import sys
from pathlib import Path
from typing import Any, cast

import uvloop

from bench.harness.subprocesses import write_json

RESPONSE = b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 2\r\nConnection: close\r\n\r\n{}"


class FixedResponse(asyncio.Protocol):
    """Responds once the request headers are complete, then closes the connection."""

    def __init__(self) -> None:
        self._head = b""
        self._transport: asyncio.Transport | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self._head += data
        if b"\r\n\r\n" in self._head and self._transport is not None:
            self._transport.write(RESPONSE)
            self._transport.close()


async def _run(spec: dict[str, Any]) -> None:
    stop, loop = asyncio.Event(), asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGTERM, stop.set)
    server = await loop.create_unix_server(FixedResponse, spec["socket"], backlog=1024)
    Path(spec["socket"]).chmod(0o666)  # noqa: ASYNC240  once, before anything is served
    write_json(Path(spec["ready"]), {})
    await stop.wait()
    server.close()


if __name__ == "__main__":
    uvloop.run(_run(json.loads(sys.argv[1])))
