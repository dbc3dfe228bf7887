"""Validate user-supplied HTTP URLs without connecting to them."""

import re
from typing import Final
from urllib.parse import urlsplit

from .invisible import has_invisible

_SCHEMES: Final = ("http://", "https://")
_JOINERS: Final = "\u200c\u200d"
"""Valid in words, but not in URLs."""
_USER: Final = re.compile(r"//[^/?#]*@")


def without_user(url: str) -> str:
    """Remove the user information, which may contain a password."""
    return _USER.sub("//", url, count=1)


def host_of(url: str) -> str:
    """Return the host in lower case, or "" if the URL is malformed."""
    try:
        return urlsplit(url).hostname or ""
    except ValueError:
        return ""


def url_fault(url: str) -> str:
    """Return why a URL is invalid or unsafe, or ""."""
    if not url.startswith(_SCHEMES):
        return "must start with http:// or https://"
    if has_invisible(url) or any(char.isspace() or char in _JOINERS for char in url):
        return "must not contain a space or a control character: remove or percent-encode it"
    if "\\" in url:
        return "must not contain a backslash: browsers read it as a slash"
    if "#" in url:
        return "must not have a fragment (#): it is never sent to a server"

    try:
        parts = urlsplit(url)
        host = parts.hostname or ""
        port = parts.port
    except ValueError:
        return "must name a host, and a port from 1 to 65535 if any"

    if "@" in parts.netloc:
        return "must not contain a user or a password: anyone who can read this object would see it"
    if port == 0 or parts.netloc.endswith(":"):
        return "must have a port from 1 to 65535, or none and no colon"
    return "" if all(host.removesuffix(".").split(".")) else "must name a host, such as https://idp.example.org/"


def host_port(host: str, port: int) -> str:
    """Join a host and a port, with brackets around an IPv6 address."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def is_http_url(url: str) -> bool:
    try:
        parts = urlsplit(url)
        return parts.scheme in ("http", "https") and bool(parts.hostname) and parts.port != 0
    except ValueError:
        return False
