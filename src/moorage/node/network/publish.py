"""Describe Services that are published on a chosen host address, and record that address on the Service."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from ipaddress import ip_address

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key
from moorage.core.published import PUBLISHED as PUBLISHED
from moorage.core.published import published_address as published_address
from moorage.node.network.services import tcp_ports

_NAME = r"[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?"
_FORM = re.compile(
    rf"(?P<namespace>{_NAME})/(?P<name>{_NAME})(?::(?P<service_port>{_NAME}))?"
    r"=(?:(?:\[(?P<v6>[^\]]+)\]|(?P<v4>[^:\[\]]+)):)?(?P<port>[0-9]{1,9})"
)
_EXAMPLES = "Write it like openstack/keystone=5000, openstack/keystone=0.0.0.0:5000 or openstack/keystone=[::1]:5000"


@dataclass(frozen=True, slots=True)
class Publication:
    """One `--publish` option. `service_port` is a port's number or name, or empty for the Service's only port."""

    service: Key
    service_port: str
    host: str
    port: int

    @property
    def address(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def __str__(self) -> str:
        port = f":{self.service_port}" if self.service_port else ""
        return f"{self.service.namespace}/{self.service.name}{port}={self.address}"

    def port_of(self, service: JsonObject) -> int | None:
        """Return the Service's port that is meant, or None if there is not exactly one."""
        ports = [item for item in tcp_ports(service) if self.service_port in ("", str(item["port"]), item.get("name"))]
        return int(ports[0]["port"]) if len(ports) == 1 else None


def parse_publications(given: Sequence[str]) -> tuple[Publication, ...]:
    """Parse and validate `--publish NAMESPACE/SERVICE[:PORT]=[ADDRESS:]PORT` options."""
    found: dict[str, Publication] = {}
    for text in given:
        item = _parse(text)
        if item.address in found:
            raise InputError(f"--publish {text}", f"{item.address} is given twice", "Use one host port per Service")
        found[item.address] = item
    return tuple(found.values())


def _parse(text: str) -> Publication:
    option, match = f"--publish {text}", _FORM.fullmatch(text)
    if match is None:
        raise InputError(option, "is not NAMESPACE/SERVICE[:PORT]=[ADDRESS:]PORT", _EXAMPLES)
    host, service_port = match["v6"] or match["v4"] or "127.0.0.1", match["service_port"] or ""
    try:
        host = str(ip_address(host))
    except ValueError as error:
        raise InputError(option, f"{host} is not an IP address", _EXAMPLES) from error
    for port in (service_port, match["port"]):
        if port.isdecimal() and not 0 < int(port) < 65536:
            raise InputError(option, f"{port} is not a port", "Use a number from 1 to 65535")
    return Publication(Key(match["namespace"], match["name"]), service_port, host, int(match["port"]))


def annotation(service: JsonObject, publications: Iterable[Publication]) -> str | None:
    """Return the value of `PUBLISHED` for a Service and its publications."""
    entries = [f"{port}={item.address}" for item in publications if (port := item.port_of(service))]
    return ",".join(entries) or None
