"""A subprocess that serves the fake Pocket-ID on loopback. Takes {port, ready}."""

import asyncio
import json
import signal
import sys
from pathlib import Path
from typing import Any

import uvloop
from tests.fakes.pocketid import Fake, serving

from bench.harness.subprocesses import write_json

VERSION = "2.14.0"
"""Every side of a comparison needs the same server, and the peers are written for this one."""


async def _serve(spec: dict[str, Any]) -> None:
    stopped = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopped.set)
    async with serving(Fake(VERSION), spec["port"]):
        write_json(Path(spec["ready"]), {})
        await stopped.wait()


if __name__ == "__main__":
    uvloop.run(_serve(json.loads(sys.argv[1])))
