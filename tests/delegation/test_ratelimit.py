"""The limiter's memory, and client addresses behind proxies."""

from ipaddress import ip_network

import pytest

from moorage.delegation import ratelimit
from moorage.delegation.ratelimit import Limit, RateLimiter, client_network


def test_only_the_newest_buckets_are_kept(monkeypatch):
    monkeypatch.setattr(ratelimit, "MAX_BUCKETS", 3)
    limiter = RateLimiter()
    limit = Limit(burst=2, per_minute=1)

    for key in range(10):
        limiter.charge(key, limit)

    assert [key for key in range(10) if limiter.check(key, limit) < limit.burst] == [7, 8, 9]


@pytest.mark.parametrize(
    ("peer", "forwarded", "expected"),
    [
        ("192.0.2.1", "192.0.2.2", "192.0.2.1"),
        ("127.0.0.1", "192.0.2.9, 192.0.2.2, 127.0.0.2", "192.0.2.2"),
        ("127.0.0.1", "garbage", "127.0.0.1"),
        ("::ffff:192.0.2.1", "", "192.0.2.1"),
        ("2001:db8::1:2", "", "2001:db8::/64"),
    ],
)
def test_only_trusted_proxies_are_believed(peer, forwarded, expected):
    assert client_network(peer, forwarded, [ip_network("127.0.0.0/8")]) == expected
