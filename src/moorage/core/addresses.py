"""Decide which addresses and ports a user-supplied URL may connect to (SSRF protection).

The ranges follow IANA's special-purpose registries (RFC 6890). See docs/adr/0016-fetching-metadata.md.
"""

from collections.abc import Iterable
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import Final, Literal

from .web_ports import port_refusal

type Address = IPv4Address | IPv6Address
type Network = IPv4Network | IPv6Network

_NAT64: Final = IPv6Network("64:ff9b::/96")
_LOOPBACK: Final[tuple[Network, ...]] = (IPv4Network("127.0.0.0/8"), IPv6Network("::1/128"))
"""Allowed only by an allowlist entry inside these ranges, never by a wider one that contains them."""
_PRIVATE: Final[tuple[Network, ...]] = tuple(
    map(ip_network, ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7", str(_NAT64)))
)
"""Allowed by any allowlist entry that contains the address."""
_PRIVATE_METADATA: Final = tuple(map(ip_address, ("100.100.100.200", "fd00:ec2::254", "fd20:ce::254")))
_GLOBAL_6: Final = IPv6Network("2000::/3")
_NEVER: Final[tuple[tuple[Network, str], ...]] = tuple(
    (ip_network(network), what)
    for network, what in (
        ("0.0.0.0/8", "this host"),
        ("169.254.0.0/16", "link-local"),
        ("192.0.0.0/24", "protocol assignments"),
        ("192.0.2.0/24", "documentation"),
        ("192.88.99.0/24", "6to4 relays"),
        ("198.18.0.0/15", "benchmarks"),
        ("198.51.100.0/24", "documentation"),
        ("203.0.113.0/24", "documentation"),
        ("224.0.0.0/4", "multicast"),
        ("240.0.0.0/4", "reserved, and broadcast"),
        ("::/128", "unspecified"),
        ("::/96", "IPv4-compatible"),
        ("::ffff:0:0:0/96", "IPv4-translated"),
        ("64:ff9b:1::/48", "local NAT64"),
        ("100::/64", "discard"),
        ("2001::/32", "Teredo"),
        ("2001::/23", "protocol assignments"),
        ("2001:db8::/32", "documentation"),
        ("2002::/16", "6to4"),
        ("3fff::/20", "documentation"),
        ("fe80::/10", "link-local"),
        ("fec0::/10", "site-local"),
        ("ff00::/8", "multicast"),
    )
)


class UnusableNetwork(ValueError):
    """An invalid allowlist entry. The message includes the fix."""


def parse_networks(text: str) -> tuple[Network, ...]:
    """Parse a comma-separated allowlist, or raise UnusableNetwork."""
    return tuple(map(_network, text.split(","))) if text.strip() else ()


def _network(text: str) -> Network:
    entry = text.strip()
    if not entry:
        raise UnusableNetwork("an entry is empty; write networks like 10.20.0.0/16,fd00:1::/64")

    address, slash, _ = entry.partition("/")
    try:
        found = ip_network(entry, strict=False)
    except ValueError:
        raise UnusableNetwork(f"{entry} is not a network; write it like 10.20.0.0/16") from None

    if not slash:
        raise UnusableNetwork(f"{entry} has no prefix length; write {found} for this one address")
    if found.prefixlen == 0:
        raise UnusableNetwork(f"{entry} matches every address; name the provider's network")
    if ip_address(address) != found.network_address:
        raise UnusableNetwork(f"{entry} has host bits set; write {found} or {address}/{found.max_prefixlen}")
    if isinstance(found, IPv6Network) and found.subnet_of(IPv6Network("::ffff:0:0/96")):
        raise UnusableNetwork(f"{entry} is an IPv4-mapped network; write it as IPv4")
    if found not in _LOOPBACK and (what := _never(found)):
        raise UnusableNetwork(f"{entry} can never be fetched from ({what})")

    return found


def _never(found: Network) -> str:
    for network, what in _NEVER:
        if network.version == found.version and not _within(found, _LOOPBACK) and _within(found, (network,)):
            return what
    return ""


def _within(inner: Network, outer: Iterable[Network]) -> bool:
    return any(
        (isinstance(inner, IPv4Network) and isinstance(item, IPv4Network) and inner.subnet_of(item))
        or (isinstance(inner, IPv6Network) and isinstance(item, IPv6Network) and inner.subnet_of(item))
        for item in outer
    )


def refusal(address: str, port: int, allowed: Iterable[Network]) -> str:
    """Return why a connection is refused, or "". An IPv6 zone is ignored."""
    if why := port_refusal(port):
        return why
    try:
        parsed = ip_address(address.partition("%")[0])
    except ValueError:
        return "it is not an IP address"
    return _refusal(parsed, tuple(allowed))


def own_network(address: str) -> tuple[Network, ...]:
    """Return the allowlist for just this address, if it is private and no cloud's metadata service."""
    parsed = _address(address)
    if parsed is None or parsed in _PRIVATE_METADATA or not any(parsed in item for item in _PRIVATE):
        return ()
    return (ip_network(parsed),)


def _refusal(address: Address, allowed: tuple[Network, ...]) -> str:
    if isinstance(address, IPv6Address) and address.ipv4_mapped:
        return _refusal(address.ipv4_mapped, allowed)
    holding = [item for item in allowed if address in item]
    if any(address in item for item in _LOOPBACK):
        return "" if any(_within(item, _LOOPBACK) for item in holding) else "it is a loopback address"
    for network, what in _NEVER:
        if address in network:
            return f"it is a special address ({what})"
    if any(address in item for item in _PRIVATE):
        if not holding:
            return "it is a private address that is not on the list of allowed networks"
        return _refusal(IPv4Address(int(address) & 0xFFFFFFFF), allowed) if address in _NAT64 else ""
    if isinstance(address, IPv6Address) and address not in _GLOBAL_6:
        return "it is not a global address"
    return ""


type Internal = Literal["loopback", "private", "special"]


def internal(host: str) -> tuple[Internal, str] | None:
    """Classify and describe a non-public host without resolving it, or return None.

    `host` has no brackets. Every numeric spelling that a resolver accepts is recognized, and so is `localhost`.
    """
    if host == "localhost" or host.endswith(".localhost"):
        return "loopback", "a loopback address"
    address = _address(host)
    if isinstance(address, IPv6Address) and address.ipv4_mapped:
        address = address.ipv4_mapped
    if address is None:
        return None
    if any(address in item for item in _LOOPBACK):
        return "loopback", "a loopback address"
    special = next((what for network, what in _NEVER if address in network), "")
    if special:
        return "special", f"a special address ({special})"
    return ("private", "a private address") if any(address in item for item in _PRIVATE) else None


def is_allowed(host: str, allowed: Iterable[Network]) -> bool:
    """Whether the host is known, without resolving it, to be one that may be fetched from."""
    address = _address("127.0.0.1" if host == "localhost" else host)
    return address is not None and not _refusal(address, tuple(allowed))


def _address(host: str) -> Address | None:
    try:
        return ip_address(host.partition("%")[0])
    except ValueError:
        return _numeric(host.rstrip("."))


def _numeric(host: str) -> IPv4Address | None:
    """Parse the forms that `inet_aton` accepts, such as 127.1, 0x7f000001 and 2130706433."""
    parts = host.split(".")
    try:
        *first, last = (_number(part) for part in parts)
    except ValueError:
        return None
    if len(parts) > 4 or any(number > 255 for number in first) or last >= 256 ** (5 - len(parts)):
        return None
    return IPv4Address(sum(number << (24 - 8 * place) for place, number in enumerate(first)) + last)


def _number(text: str) -> int:
    if not (text.isascii() and text.isalnum()):
        raise ValueError(text)
    if text[:2].lower() == "0x":
        return int(text[2:], 16)
    return int(text, 8 if text[0] == "0" else 10)


def is_ip_address(text: str) -> bool:
    try:
        ip_address(text)
    except ValueError:
        return False
    return True
