"""Build the broker's URL from `spec.messaging` and its Secret."""

import re
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import quote, unquote

from moorage.cinder.types.service import BROKER_HOST, KeyRef, Messaging
from moorage.core.meta import JsonObject
from moorage.core.secret_data import SecretFault, secret_text

_URL: Final = re.compile(r"rabbit://([^/?#\s]+)(?:/([^?#\s]*))?")
_BROKER: Final = re.compile(r"([^:]+):(.+)@([^@]+)")
_FORM: Final = (
    "must be rabbit://USER:PASSWORD@HOST[:PORT][,...][/VHOST]; percent-encode special characters, and move options"
    " after a ? to spec.messaging.tls or spec.extraConfig"
)


class UnusableTransport(SecretFault):
    """The Secret has a value that Cinder would misread. The message starts with the field."""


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
        # Python refuses a list with an IPv6 address unless one comes last. oslo.messaging shuffles the list anyway.
        brokers = sorted(self.brokers, key=lambda item: item.address.startswith("["))
        hosts = (f"{quote(item.user, safe='')}:{quote(item.password, safe='')}@{item.address}" for item in brokers)
        return f"rabbit://{','.join(hosts)}/{quote(self.vhost, safe='')}"


def read_transport(messaging: Messaging, secret: JsonObject | None) -> Transport:
    """Read a login for the declared hosts, or without hosts a whole URL. Raises SecretFault."""
    ref = messaging.secret_ref
    if ref is None:
        raise SecretFault("spec.messaging.secretRef is required without clusterRef")

    transport = _read(messaging, ref, secret)
    if why := _login_fault(transport) or vhost_fault(transport.vhost):
        raise UnusableTransport(f'spec.messaging.secretRef: Secret "{ref.name}": {why}')
    return transport


def _read(messaging: Messaging, ref: KeyRef, secret: JsonObject | None) -> Transport:
    if messaging.hosts:
        user, password = (secret_text(secret, ref.name, key) for key in ("username", "password"))
        return Transport(tuple(Broker(item, user, password) for item in broker_addresses(messaging)), messaging.vhost)

    key = ref.key or "transport_url"
    if transport := _parse(secret_text(secret, ref.name, key), messaging):
        return transport
    raise UnusableTransport(f'spec.messaging.secretRef: "{key}" in Secret "{ref.name}" {_FORM}')


def _login_fault(transport: Transport) -> str:
    """Return why Cinder cannot use a broker's user name or password, or "".

    oslo.messaging decodes the URL and builds another for Kombu, in which it does not escape a slash.
    """
    if any("/" in broker.user for broker in transport.brokers):
        return "Cinder cannot use a broker user with a slash in its name; choose another"
    if any("/" in broker.password for broker in transport.brokers):
        return "Cinder cannot use a broker password with a slash; generate one with `openssl rand -hex 32`"
    return ""


def vhost_fault(vhost: str) -> str:
    """Return why Cinder cannot use this virtual host, or "".

    In its URL for Kombu, oslo.messaging does not escape the virtual host at all.
    """
    if re.search(r"[?#;\t\r\n]|%[0-9A-Fa-f]{2}", vhost):
        return "Cinder cannot use a virtual host with ?, #, ; or a sequence such as %2F in its name; choose another"
    return ""


def addresses_in(url: str) -> tuple[str, ...]:
    """List the brokers of a `Transport.url` as `host:port`."""
    brokers = url.removeprefix("rabbit://").partition("/")[0]
    return tuple(broker.rpartition("@")[2] for broker in brokers.split(","))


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
