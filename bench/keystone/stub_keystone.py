"""A subprocess that serves the tests' stub Keystone on a Service address.

Takes {address, port, ready}. On SIGUSR1 it writes the counts of the operator's work to `ready` with the suffix `.stats`.
"""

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
        return [web.get("/v3/users", _users), web.get("/v3/users/{id}/groups", _groups), *super().routes()]

    def work(self) -> dict[str, int]:
        """Count the created domains and the lookups. A lookup's URL is unique to its domain, and counts once."""
        urls = {url for _, url, _ in self.accepted}
        return {
            "domain": len(self.domains.keys() - {"default"}),
            "user lookup": sum(url.startswith("/v3/users?") for url in urls),
            "group lookup": sum(url.endswith("/groups") for url in urls),
        }


async def _users(request: web.Request) -> web.Response:
    user = {"id": request.query["domain_id"].zfill(64), "name": request.query["name"]}
    return web.json_response({"users": [user]})


async def _groups(_request: web.Request) -> web.Response:
    return web.json_response({"groups": []})


async def _serve(spec: dict[str, Any]) -> None:
    ready, stopped, loop = Path(spec["ready"]), asyncio.Event(), asyncio.get_running_loop()
    async with KeystoneWithUsers(host=spec["address"], port=spec["port"]) as stub:
        loop.add_signal_handler(signal.SIGTERM, stopped.set)
        loop.add_signal_handler(signal.SIGUSR1, lambda: write_json(ready.with_suffix(".stats"), stub.work()))
        write_json(ready, {})
        await stopped.wait()


if __name__ == "__main__":
    uvloop.run(_serve(json.loads(sys.argv[1])))
