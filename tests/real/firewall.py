"""Drops real packets between processes with nftables, inside a network namespace that the test created.

A *host* is a group ID: start its process with `subprocess.Popen(..., group=host)`. Packets are dropped on arrival, so
the sender sees no error and its kernel retransmits them, as on a real network.

    with loopback_only(), firewall([4301, 4302]) as network:
        network.cut(4301, [port], Direction.REPLIES)
        network.heal()
"""

import os
import subprocess
import uuid
from contextlib import contextmanager
from enum import Enum

from tests.real.network import has_only_loopback


class Direction(Enum):
    """The packets of a connection that a cut drops. Each value is an nftables expression."""

    BOTH = ""
    REQUESTS = "ct direction original"
    REPLIES = "ct direction reply"


class Firewall:
    def __init__(self, table, hosts):
        self._table = table
        self._hosts = hosts

    def cut(self, host, ports, direction=Direction.BOTH, loss_percent=100):
        """Drop packets of the TCP connections that `host` has opened, or will open, to `ports`."""
        if host not in self._hosts:
            raise ValueError(f"{host} is not one of this firewall's hosts")

        connections = f"ct mark {host} meta l4proto tcp ct original proto-dst {{ {', '.join(map(str, ports))} }}"
        share = f"numgen random mod 100 < {loss_percent}" if loss_percent < 100 else ""
        _nft(f"add rule inet {self._table} cuts {connections} {direction.value} {share} drop")

    def unplug(self, address):
        """Drop every packet to an IPv4 address, as if its machine were gone."""
        _nft(f"add rule inet {self._table} cuts ip daddr {address} drop")

    def heal(self):
        """Remove every cut of this firewall."""
        _nft(f"flush chain inet {self._table} cuts")


@contextmanager
def firewall(hosts):
    """Yield a `Firewall` for `hosts`. Enter it before they connect, because a connection is labelled when it opens.

    Several firewalls can share a namespace if their hosts differ.
    """
    table = f"moorage_{uuid.uuid4().hex}"

    # The caller is labelled too. Otherwise it could inherit the label of a cut connection whose port it reuses.
    labels = "\n".join(
        f"tcp flags & (syn | ack) == syn meta skgid {host} ct mark set {host}" for host in (os.getgid(), *hosts)
    )
    _nft(f"""
        table inet {table} {{
            chain labels {{
                type filter hook output priority 0
                {labels}
            }}
            chain cuts {{
                type filter hook input priority 0
            }}
        }}
    """)
    try:
        yield Firewall(table, tuple(hosts))
    finally:
        _nft(f"delete table inet {table}")


def _nft(script):
    """Apply rules in the calling thread's namespace, unless they could affect the machine's own network."""
    if not has_only_loopback():
        raise RuntimeError("use the firewall inside `loopback_only()`")

    subprocess.run(["nft", "--file", "-"], input=script, text=True, check=True, timeout=60)
