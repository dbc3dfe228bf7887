"""Client addresses behind proxies."""

from ipaddress import ip_network

import pytest

from moorage.delegation.ratelimit import client_network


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
