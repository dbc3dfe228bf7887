"""A subprocess that opens many watches and counts their events.

Takes {target, path, watchers, count}. Prints `watching` once all are open, then JSON {events, invalid}. `invalid` counts
duplicate objects and resourceVersions that do not increase. Exits when every watcher has seen `count` objects, or 60 s
after the last event.
"""

import asyncio
import json
import re
import sys
from typing import Any

import uvloop

from bench.harness.target import Target

_NAME = re.compile(rb'"name":"(w-\d+)"')
_VERSION = re.compile(rb'"resourceVersion":"(\d+)"')


class Watcher:
    """One watch."""

    def __init__(self) -> None:
        self.names: set[bytes] = set()
        self.invalid = 0
        self._last = 0
        self._line = b""

    def feed(self, chunk: bytes) -> None:
        """Parse a chunk of the response body, which has one event per line."""
        *lines, self._line = (self._line + chunk).split(b"\n")
        for line in lines:
            name = _NAME.search(line)
            if name is None:
                continue
            version = int(_VERSION.findall(line)[-1])
            self.invalid += version <= self._last or name[1] in self.names
            self._last = version
            self.names.add(name[1])

    async def follow(self, target: Target, path: str, opened: asyncio.Event, count: int) -> None:
        reader, writer = await asyncio.open_connection(
            target.host, target.port, ssl=target.context, server_hostname=target.host, limit=1 << 22
        )
        writer.write(f"GET {path} HTTP/1.1\r\n{target.head}\r\n".encode())
        head = await reader.readuntil(b"\r\n\r\n")
        if b" 200 " not in head.split(b"\r\n", 1)[0]:
            raise RuntimeError(head.decode("latin-1"))
        opened.set()
        try:
            while len(self.names) < count:
                async with asyncio.timeout(60):
                    size = int(await reader.readline(), 16)
                if not size:
                    break
                self.feed(await reader.readexactly(size))
                await reader.readexactly(2)
        except TimeoutError:
            pass
        finally:
            writer.close()


async def _run(spec: dict[str, Any]) -> dict[str, int]:
    target = Target(**spec["target"])
    watchers = [(Watcher(), asyncio.Event()) for _ in range(spec["watchers"])]
    tasks = [
        asyncio.create_task(watcher.follow(target, spec["path"], opened, spec["count"])) for watcher, opened in watchers
    ]
    for _, opened in watchers:
        await opened.wait()
    print("watching", flush=True)
    await asyncio.gather(*tasks)
    return {
        "events": sum(len(watcher.names) for watcher, _ in watchers),
        "invalid": sum(watcher.invalid for watcher, _ in watchers),
    }


if __name__ == "__main__":
    print(json.dumps(uvloop.run(_run(json.loads(sys.argv[1])))))
