"""Token-bucket rate limits, kept per node."""

import math
import time
from collections import OrderedDict
from collections.abc import Hashable, Sequence
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address
from typing import Final, NamedTuple

from .errors import ApiError

MAX_BUCKETS: Final = 50_000


class Limit(NamedTuple):
    burst: int
    per_minute: int


REFUSAL_LIMIT: Final = Limit(burst=30, per_minute=1)
"""Audited refusals per caller, who can therefore add about 2 MB to the log per day."""


class RateLimiter:
    """One bucket per key. The least recently used are dropped, so random keys cannot exhaust memory."""

    def __init__(self) -> None:
        self._buckets: OrderedDict[Hashable, tuple[float, float]] = OrderedDict()

    def check(self, key: Hashable, limit: Limit) -> float:
        """Return the tokens left in a bucket, or raise a 429 error if it is empty."""
        if key not in self._buckets:
            return limit.burst
        tokens, updated = self._buckets[key]
        tokens = min(limit.burst, tokens + (time.monotonic() - updated) * limit.per_minute / 60)
        if tokens < 1:
            wait = math.ceil((1 - tokens) * 60 / limit.per_minute)
            raise ApiError(429, "rate_limited", "too many requests; retry later", retry_after=wait)
        return tokens

    def charge(self, key: Hashable, limit: Limit) -> None:
        """Take one token, or raise a 429 error."""
        self._buckets[key] = (self.check(key, limit) - 1, time.monotonic())
        self._buckets.move_to_end(key)
        if len(self._buckets) > MAX_BUCKETS:
            self._buckets.popitem(last=False)


def client_network(peer: str, forwarded_for: str, trusted: Sequence[IPv4Network | IPv6Network]) -> str:
    """Return the nearest address that is not a trusted proxy. An IPv6 client is identified by its /64."""
    address = _parse_address(peer)
    for hop in reversed(forwarded_for.split(",")):
        if not any(address in network for network in trusted):
            break
        try:
            address = _parse_address(hop.strip())
        except ValueError:
            break
    return str(address if address.version == 4 else IPv6Network((int(address), 64), strict=False))


def _parse_address(text: str) -> IPv4Address | IPv6Address:
    address = ip_address(text)
    return (address.ipv4_mapped or address) if isinstance(address, IPv6Address) else address
