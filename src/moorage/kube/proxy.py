"""Choose the proxy for an API server, following client-go and Go's `httpproxy` package."""

import ipaddress
from collections.abc import Mapping
from contextlib import suppress
from urllib.parse import urlsplit

from moorage.core.errors import InputError
from moorage.core.secret import SecretText

_SCHEMES = ("http", "https", "socks5", "socks5h")


def proxy_for(server: str, proxy_url: str, environ: Mapping[str, str]) -> SecretText:
    """Return the proxy's URL, which may contain a password, or empty text. `proxy-url` wins over the variables."""
    if proxy_url:
        return _checked("proxy-url", proxy_url)
    name = "HTTP_PROXY" if server.startswith("http://") else "HTTPS_PROXY"
    given = _variable(environ, name)
    if not given or _is_direct(server, _variable(environ, "NO_PROXY")):
        return SecretText("")
    return _checked(name, given if "://" in given else f"http://{given}")


def _variable(environ: Mapping[str, str], name: str) -> str:
    return environ.get(name) or environ.get(name.lower(), "")


def _checked(source: str, url: str) -> SecretText:
    with suppress(ValueError):
        parts = urlsplit(url)
        if parts.scheme in _SCHEMES and parts.hostname and parts.port != 0:
            return SecretText(url)
    raise InputError(source, "is not an http, https or socks5 URL", "Write it like http://proxy.example.com:3128")


def _is_direct(server: str, no_proxy: str) -> bool:
    try:
        parts = urlsplit(server)
        host = parts.hostname or ""
        port = parts.port or (80 if parts.scheme == "http" else 443)
    except ValueError:
        return True  # the request reports the address
    if host == "localhost" or _within(host, "127.0.0.0/8") or _within(host, "::1"):
        return True
    return any(_matches(entry.strip().lower(), host, port) for entry in no_proxy.split(","))


def _matches(entry: str, host: str, port: int) -> bool:
    """Whether a NO_PROXY entry matches this host and port.

    `example.com` matches itself and its subdomains, and `.example.com` only its subdomains.
    """
    if entry == "*" or _within(host, entry):
        return True
    name, colon, number = entry.rpartition(":")
    if colon and number != str(port):
        return False
    name = (name.strip("[]") if colon else entry).removeprefix("*")
    if not name or _within(host, host):
        return _within(host, name)
    return host.endswith(name) if name.startswith(".") else host == name or host.endswith(f".{name}")


def _within(host: str, network: str) -> bool:
    try:
        return ipaddress.ip_address(host) in ipaddress.ip_network(network, strict=False)
    except ValueError:
        return False
