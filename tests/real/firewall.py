"""Drops real packets between processes with nftables, inside a network namespace that the test created.

A *host* is a group ID: start its process with `subprocess.Popen(..., group=host)`. Packets are dropped on arrival, so
the sender sees no error and its kernel retransmits them, as on a real network.

    with loopback_only(), firewall([4301, 4302]) as network:
        network.cut(4301, [port], Direction.REPLIES)
        network.heal()
"""

import json
import os
import subprocess
import uuid
from contextlib import contextmanager
from enum import Enum

from tests.real.network import has_only_loopback

_WRITE_STARTS = (b"POST", b"PUT ", b"PATC", b"DELE")
"""The first 32 bits of an HTTP request that writes."""
_LOGIN_START = b"POST /v3/auth/"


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
        share = f"numgen random mod 100 < {loss_percent}" if loss_percent < 100 else ""
        self._drop(f"{self._connections(host, ports)} {direction.value} {share}")

    def cut_connections(self, host, ports, source_ports):
        """Silence only the connections from `source_ports`, as a firewall does that has forgotten them."""
        self._drop(f"{self._connections(host, ports)} ct original proto-src {_set(source_ports)}")

    def cut_at_http_write(self, host, ports, direction):
        """Cut each plain HTTP connection at its first write. Reads and Keystone's logins, which precede it, work."""
        connections = self._connections(host, ports)
        requests = f"{connections} {Direction.REQUESTS.value}"
        is_write = f"@ih,0,32 {_set(f'0x{start.hex()}' for start in _WRITE_STARTS)}"
        is_no_login = f"@ih,0,{8 * len(_LOGIN_START)} != 0x{_LOGIN_START.hex()}"

        self._add_rule(f"{requests} {is_write} {is_no_login} add @writers {{ ct original proto-src }}")
        self._drop(f"{connections} ct original proto-src @writers {direction.value}")

    def cut_writes(self):
        """Count the connections that `cut_at_http_write` has cut."""
        (writers,) = self._list("set", "writers", "set")
        return len(writers.get("elem", ()))

    def dropped_packets(self):
        """Count the packets that the current cuts have dropped."""
        statements = [statement for rule in self._list("chain", "cuts", "rule") for statement in rule["expr"]]
        return sum(statement["counter"]["packets"] for statement in statements if "counter" in statement)

    def unplug(self, address):
        """Drop every packet to an IPv4 address, as if its machine were gone."""
        _nft(f"add rule inet {self._table} cuts ip daddr {address} drop")

    def heal(self):
        """Remove every cut of this firewall."""
        _nft(f"flush chain inet {self._table} cuts; flush set inet {self._table} writers")

    def _connections(self, host, ports):
        if host not in self._hosts:
            raise ValueError(f"{host} is not one of this firewall's hosts")

        return f"ct mark {host} meta l4proto tcp ct original proto-dst {_set(ports)}"

    def _list(self, kind, name, item_kind):
        listing = subprocess.check_output(["nft", "--json", "list", kind, "inet", self._table, name])
        return [item[item_kind] for item in json.loads(listing)["nftables"] if item_kind in item]

    def _drop(self, packets):
        self._add_rule(f"{packets} counter drop")

    def _add_rule(self, rule):
        _nft(f"add rule inet {self._table} cuts {rule}")


@contextmanager
def firewall(hosts):
    """Yield a `Firewall` for `hosts`. Enter it before they connect, because a connection is labelled when it opens.

    Several firewalls can share a namespace, and each heals only its own cuts.
    """
    table = f"moorage_{uuid.uuid4().hex}"

    # The caller is labelled too. Otherwise it could inherit the label of a cut connection whose port it reuses.
    labels = "\n".join(
        f"tcp flags & (syn | ack) == syn meta skgid {host} ct mark set {host}" for host in (os.getgid(), *hosts)
    )
    _nft(f"""
        table inet {table} {{
            set writers {{
                type inet_service
                flags dynamic
            }}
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


def _set(values):
    return f"{{ {', '.join(map(str, values))} }}"


def _nft(script):
    """Apply rules in the calling thread's namespace, unless they could affect the machine's own network."""
    if not has_only_loopback():
        raise RuntimeError("use the firewall inside `loopback_only()`")

    subprocess.run(["nft", "--file", "-"], input=script, text=True, check=True, timeout=60)
