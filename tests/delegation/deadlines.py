"""Check at a real API that access ends in time.

A request is judged by when it was sent. A slow machine therefore delays a check, but cannot fail it.
"""

import asyncio
from time import monotonic

import aiohttp

_INTERVAL = 0.1


async def status(url, token):
    async with aiohttp.request("GET", url, headers={"X-Auth-Token": token}) as response:
        return response.status


async def keep_using(url, *, revoked, valid, until):
    """Send both kinds of tokens up to the monotonic time `until`, so that the API's caches stay filled.

    The valid tokens must work throughout. The revoked ones may still work, but must not cause an error.
    """
    while monotonic() < until:
        for token in valid:
            assert await status(url, token) == 200
        for token in revoked:
            assert await status(url, token) in (200, 401)

        await asyncio.sleep(min(_INTERVAL, until - monotonic()))
