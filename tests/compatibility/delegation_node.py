"""Serve the configuration file in the first argument, with Keystone simulated, on the release that PYTHONPATH names."""

import asyncio
import ctypes
import os
import sys
from dataclasses import replace
from pathlib import Path

from tests.delegation.static_keystone import StaticKeystone

import moorage
from moorage.delegation.bootstrap import create_store
from moorage.delegation.config import load_config
from moorage.delegation.context import open_context
from moorage.delegation.maintenance import maintain
from moorage.delegation.server import serve


async def main(config):
    await create_store(config)
    async with open_context(config) as opened:
        ctx = replace(opened, keystone=StaticKeystone())
        await maintain(ctx)  # sweep the records of the other release
        async with serve(ctx):
            await asyncio.Event().wait()


if __name__ == "__main__":
    assert Path(moorage.__file__).is_relative_to(Path.cwd())

    # Releases 0.2 and 0.3 need this function, which portable builds of Python lack.
    if not hasattr(os, "memfd_create"):
        os.memfd_create = lambda name: ctypes.CDLL(None).memfd_create(name.encode(), 0)

    asyncio.run(main(load_config(Path(sys.argv[1]))))
