"""Decide which ports a user-supplied URL may connect to."""

from typing import Final

_WEB: Final = (80, 443)
_NOT_WEB: Final = frozenset(
    {
        1719, 1720, 1723, 2049, 2181, 2375, 2376, 2379, 2380, 3260, 3268, 3269, 3306, 3389, 4045, 4190, 4369, 5060,
        5061, 5432, 5671, 5672, 5900, 6000, 6379, 6380, 6566, 6640, 6641, 6642, 6665, 6666, 6667, 6668, 6669, 6679,
        6697, 6789, 9042, 9092, 9160, 9300, 10080, 10250, 10255, 10256, 10257, 10259, 11211, 15672, 16379, 16509, 25672,
        26257, 26379, 27017, 27018, 27019, 61616,
    }
)  # fmt: skip
"""Well-known ports of databases, caches, queues, file servers, hypervisors and cluster components."""


def port_refusal(port: int) -> str:
    """Return why a port is refused, or "". Below 1024, only 80 and 443 are allowed."""
    refused = port not in _WEB and (port < 1024 or port in _NOT_WEB)
    return f"port {port} is not a web server port" if refused else ""
