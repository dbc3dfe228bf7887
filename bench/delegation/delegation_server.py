"""Serve delegation with Keystone simulated in process: `python -m bench.delegation.delegation_server CONFIG`."""

import asyncio
import gc
import sys
from dataclasses import replace
from pathlib import Path

import uvloop
from tests.delegation.static_keystone import StaticKeystone

from moorage.delegation.config import load_config
from moorage.delegation.context import open_context
from moorage.delegation.server import serve


async def main(path: Path) -> None:
    async with open_context(load_config(path)) as ctx, serve(replace(ctx, keystone=StaticKeystone())):
        await asyncio.Event().wait()


if __name__ == "__main__":
    gc.set_threshold(20_000)  # as the `moorage` command does
    uvloop.run(main(Path(sys.argv[1])))
