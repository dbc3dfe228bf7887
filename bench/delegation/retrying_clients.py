"""Clients that repeat a refused login, each with a pause of one second."""

import asyncio
import json
import sys
from pathlib import Path
from typing import Any

import aiohttp
import uvloop

PAUSE = 1


async def main(url: str, body: dict[str, Any], clients: int, ready: str) -> None:
    async def retry(number: int) -> None:
        await asyncio.sleep(PAUSE * number / clients)
        while True:
            async with session.post(url, json=body) as response:
                await response.read()
                assert response.status in (401, 429)

            if number == clients - 1:
                await asyncio.to_thread(Path(ready).touch)
            await asyncio.sleep(PAUSE)

    # Like the agent, each login opens a connection.
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0, force_close=True)) as session:
        await asyncio.gather(*map(retry, range(clients)))


if __name__ == "__main__":
    uvloop.run(main(**json.loads(sys.argv[1])))
