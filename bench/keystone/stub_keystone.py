"""A subprocess that serves the tests' stub Keystone on Service addresses and counts requests.

Takes {addresses, port, ready}. On SIGUSR1 it writes request counts by method, with logins counted separately, to
`ready` with the suffix `.stats`, and resets them.
"""

from __future__ import annotations

import asyncio
import json
import signal
import sys
from pathlib import Path
from typing import Any

import uvloop
from aiohttp import web
from tests.fakes.keystone.strict import StubKeystone

from bench.harness.subprocesses import write_json


class KeystoneWithUsers(StubKeystone):
    """Finds every directory user."""

    def routes(self) -> list[web.RouteDef]:
        return [*super().routes(), web.get("/v3/users", _users), web.get("/v3/users/{id}/groups", _groups)]


async def _users(request: web.Request) -> web.Response:
    return web.json_response({"users": [{"id": "0" * 64, "name": request.query["name"]}]})


async def _groups(_request: web.Request) -> web.Response:
    return web.json_response({"groups": []})


async def _serve(spec: dict[str, Any]) -> None:
    ready, stopped, loop = Path(spec["ready"]), asyncio.Event(), asyncio.get_running_loop()
    async with KeystoneWithUsers() as stub:
        for address in spec["addresses"]:
            await web.TCPSite(stub._runner, address, spec["port"]).start()

        def stats() -> None:
            write_json(ready.with_suffix(".stats"), stub.count())
            stub.requests.clear()

        loop.add_signal_handler(signal.SIGTERM, stopped.set)
        loop.add_signal_handler(signal.SIGUSR1, stats)
        write_json(ready, {})
        await stopped.wait()


if __name__ == "__main__":
    uvloop.run(_serve(json.loads(sys.argv[1])))
