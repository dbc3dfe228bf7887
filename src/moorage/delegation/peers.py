"""Ask the other nodes whether they are healthy. A node alone cannot tell being cut off from an outage for everyone."""

import asyncio
from collections.abc import Sequence
from typing import Final

import aiohttp

from moorage.core.urls import host_port
from moorage.http.resolver import SystemResolver

from .config import Address

_TIMEOUT: Final = 1
"""Seconds for the lookup of a name, and again for each request."""


async def has_healthy_peer(peers: Sequence[Address]) -> bool:
    """Whether any address of these hosts passes `/readyz/all`. That check asks no peers itself."""
    return any(await asyncio.gather(*map(_has_healthy_address, peers)))


async def _has_healthy_address(peer: Address) -> bool:
    try:
        async with asyncio.timeout(_TIMEOUT):
            found = await SystemResolver().resolve(peer.host)
    except OSError:
        return False
    return any(await asyncio.gather(*(_is_healthy(host_port(item["host"], peer.port)) for item in found)))


async def _is_healthy(address: str) -> bool:
    url = f"http://{address}/readyz/all"
    try:
        async with aiohttp.request("GET", url, allow_redirects=False, timeout=aiohttp.ClientTimeout(_TIMEOUT)) as reply:
            return reply.status == 200
    except aiohttp.ClientError, OSError:
        return False
