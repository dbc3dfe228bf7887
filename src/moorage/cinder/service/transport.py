"""Build the broker's URL from `spec.messaging` and its Secret."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import quote, unquote

from moorage.cinder.types.service import BROKER_HOST, Messaging
from moorage.core.meta import JsonObject
from moorage.core.secret_data import SecretFault, secret_text

_URL: Final = re.compile(r"rabbit://([^/?#\s]+)(?:/([^?#\s]*))?")
_BROKER: Final = re.compile(r"([^:]+):(.+)@([^@]+)")
_FORM: Final = (
    "must be rabbit://USER:PASSWORD@HOST[:PORT][,...][/VHOST]; percent-encode special characters, and move options"
    " after a ? to spec.messaging.tls or spec.extraConfig"
)


@dataclass(frozen=True, slots=True)
class Broker:
    """A `host:port` address and its login."""

    address: str
    user: str
    password: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class Transport:
    brokers: tuple[Broker, ...]
    vhost: str

    @property
    def url(self) -> str:
        """The URL with every port, and percent-encoded so that oslo.config finds no `$` to expand."""
        hosts = (f"{quote(item.user, safe='')}:{quote(item.password, safe='')}@{item.address}" for item in self.brokers)
        return f"rabbit://{','.join(hosts)}/{quote(self.vhost, safe='')}"


def read_transport(messaging: Messaging, secret: JsonObject | None) -> Transport:
    """Read a login for the declared hosts, or without hosts a whole URL. Raises SecretFault."""
    ref = messaging.secret_ref
    if ref is None:
        raise SecretFault("spec.messaging.secretRef is required without clusterRef")
    if messaging.hosts:
        user, password = (secret_text(secret, ref.name, key) for key in ("username", "password"))
        return Transport(tuple(Broker(item, user, password) for item in broker_addresses(messaging)), messaging.vhost)
    key = ref.key or "transport_url"
    if transport := _parse(secret_text(secret, ref.name, key), messaging):
        return transport
    raise SecretFault(f'spec.messaging.secretRef: "{key}" in Secret "{ref.name}" {_FORM}')


def broker_addresses(messaging: Messaging) -> tuple[str, ...]:
    """List the declared brokers as `host:port`."""
    return tuple(_with_port(host, messaging) for host in messaging.hosts or ())


def _with_port(host: str, messaging: Messaging) -> str:
    return host if ":" in host.rpartition("]")[2] else f"{host}:{5671 if messaging.tls else 5672}"


def _parse(text: str, messaging: Messaging) -> Transport | None:
    if not (url := _URL.fullmatch(text)):
        return None
    brokers = []
    for item in url[1].split(","):
        parts = _BROKER.fullmatch(item)
        if not parts or not re.fullmatch(BROKER_HOST, parts[3]):
            return None
        address = _with_port(parts[3], messaging)
        if not 0 < int(address.rpartition(":")[2]) < 65536:
            return None
        brokers.append(Broker(address, unquote(parts[1]), unquote(parts[2])))
    return Transport(tuple(brokers), unquote(url[2] or "/"))
