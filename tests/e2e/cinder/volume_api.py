"""Call Cinder without blocking the event loop, which also serves the stand-ins."""

import asyncio

import aiohttp
from tests.real.process import TICK

from moorage.kube import resources


async def volume_api(api, token):
    address = (await api.client.get(resources.SERVICES, api.key("cinder")))["spec"]["clusterIP"]
    headers = {"X-Auth-Token": token, "OpenStack-API-Version": "volume 3.68"}

    async def call(method, path, body=None, status=(200, 202, 204)):
        async with aiohttp.request(method, f"http://{address}:8776/v3{path}", headers=headers, json=body) as response:
            assert response.status in status, await response.text()
            return await response.json() if await response.read() else None

    return call


async def eventually(check):
    async with asyncio.timeout(120):
        while not await check():  # noqa: ASYNC110  Cinder offers nothing to wait on
            await asyncio.sleep(TICK)


async def reaches(call, volume, **fields):
    async def check():
        shown = (await call("GET", f"/volumes/{volume}"))["volume"]
        assert not shown["status"].startswith("error"), shown
        return fields.items() <= shown.items()

    await eventually(check)
