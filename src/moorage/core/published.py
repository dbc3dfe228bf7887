"""The host addresses on which one-machine mode publishes a Service."""

from .meta import JsonObject

PUBLISHED = "moorage.internal/published"
"""The Service annotation that lists `PORT=ADDRESS:PORT` entries, separated by commas."""


def published_address(service: JsonObject, port: int) -> str | None:
    """Return the `ADDRESS:PORT` at which this host reaches a published port."""
    for entry in (service["metadata"].get("annotations") or {}).get(PUBLISHED, "").split(","):
        number, _, address = entry.partition("=")
        if number == str(port):
            return reachable(address)
    return None


def reachable(address: str) -> str:
    """Replace a wildcard in a listening `ADDRESS:PORT` with loopback."""
    host, _, port = address.rpartition(":")
    host = {"0.0.0.0": "127.0.0.1", "[::]": "[::1]"}.get(host, host)  # noqa: S104 - nothing is bound here
    return f"{host}:{port}"
