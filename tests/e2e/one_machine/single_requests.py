"""Requests to Keystone that return their failure as text."""

import uuid

import aiohttp


async def failure(method, url, **options):
    """Send a request on a connection of its own. Return "" if it succeeds."""
    try:
        async with aiohttp.ClientSession() as session, session.request(method, url, **options) as response:
            await response.read()
            return "" if response.status == 200 else f"{method} {url}: {response.status}"
    except aiohttp.ClientError as error:
        return f"{method} {url}: {error!r}"


async def writer(api):
    """Return a function that updates a region, which Keystone does by reading and then writing in one transaction."""
    url, headers = f"{await api.url()}/regions/RegionOne", {"X-Auth-Token": (await api.administrator()).token}
    return lambda: failure("PATCH", url, headers=headers, json={"region": {"description": uuid.uuid4().hex}})
