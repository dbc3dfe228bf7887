"""A closed-loop load generator: keep-alive HTTP/1.1 over TLS, with one request in flight per connection.

Takes {target, path, body, connections, and seconds or count}. `@@@@@@@@` in the body is replaced by eight digits unique
to each request. Prints JSON {done, failed, seconds, cpu, p50, p99, first_error}, with latencies in milliseconds. Response
bodies are not decoded. The time starts after the handshakes, which would take much of a short run.
"""

import asyncio
import json
import resource
import sys
import time
from typing import Any, cast

import uvloop

from bench.harness.target import Target

PLACEHOLDER = b"@@@@@@@@"


class Workload:
    """The remaining requests and the results so far."""

    def __init__(self, spec: dict[str, Any], target: Target) -> None:
        body = spec["body"].encode()
        head = f"POST {spec['path']} HTTP/1.1\r\n{target.head}Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        self._parts = (head.encode() + body).split(PLACEHOLDER)
        self._first, self._sent = spec.get("first", 0), 0
        self._count = spec.get("count", 0)
        self.deadline = 0.0
        self.latencies: list[float] = []
        self.failed = 0
        self.first_error = ""
        self.last_response_at = 0.0

    def request(self) -> bytes | None:
        """Return the next request, or None once enough were sent."""
        if self._sent >= self._count if self._count else time.perf_counter() >= self.deadline:
            return None
        number = b"%08d" % (self._first + self._sent)
        self._sent += 1
        return number.join(self._parts)

    def record(self, head: bytes, started: float) -> None:
        """Record one response."""
        self.last_response_at = time.perf_counter()
        if head[9:12] in (b"200", b"201"):
            self.latencies.append(self.last_response_at - started)
        else:
            self.failed += 1
            self.first_error = self.first_error or head.decode("latin-1")


class Connection(asyncio.Protocol):
    """Sends the next request once the previous response is complete."""

    def __init__(self, workload: Workload) -> None:
        self._workload, self._buffer, self._sent_at = workload, b"", 0.0
        self.closed = asyncio.get_running_loop().create_future()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def send_next(self) -> None:
        request = self._workload.request()
        if request is None:
            self._transport.close()
            return
        self._sent_at = time.perf_counter()
        self._transport.write(request)

    def data_received(self, data: bytes) -> None:
        self._buffer += data
        head, found, rest = self._buffer.partition(b"\r\n\r\n")
        if found and _is_complete(head, rest):
            self._buffer = b""
            self._workload.record(head, self._sent_at)
            self.send_next()

    def connection_lost(self, _error: Exception | None) -> None:
        if not self.closed.done():
            self.closed.set_result(None)


def _is_complete(head: bytes, body: bytes) -> bool:
    lower = head.lower()
    at = lower.find(b"content-length:")
    if at >= 0:
        return len(body) >= int(lower[at + 15 :].split(b"\r\n", 1)[0])
    return body.endswith(b"0\r\n\r\n")


async def _run(spec: dict[str, Any]) -> dict[str, Any]:
    target = Target(**spec["target"])
    loop, context = asyncio.get_running_loop(), target.context
    workload = Workload(spec, target)
    connections = await asyncio.gather(
        *(
            loop.create_connection(
                lambda: Connection(workload), target.host, target.port, ssl=context, server_hostname=target.host
            )
            for _ in range(spec["connections"])
        )
    )

    started = time.perf_counter()
    workload.deadline = started + spec.get("seconds", 0)
    for _, protocol in connections:
        protocol.send_next()

    await asyncio.gather(*(protocol.closed for _, protocol in connections))
    used = resource.getrusage(resource.RUSAGE_SELF)
    ordered = sorted(workload.latencies) or [0.0]
    return {
        "done": len(workload.latencies),
        "failed": workload.failed,
        "seconds": max(workload.last_response_at - started, 1e-9),
        "cpu": used.ru_utime + used.ru_stime,
        "p50": ordered[len(ordered) // 2] * 1000,
        "p99": ordered[int(len(ordered) * 0.99)] * 1000,
        "first_error": workload.first_error,
    }


if __name__ == "__main__":
    print(json.dumps(uvloop.run(_run(json.loads(sys.argv[1])))))
