"""The operator's HTTP listeners, configured by bind address."""

import socket
import ssl

from moorage.core.errors import ExternalError, InputError
from moorage.core.urls import host_port
from moorage.http import server

_GRACE = 5.0


def parse_bind(bind: str) -> tuple[str, int]:
    """Parse `0.0.0.0:8080`, `[::]:8080`, `*:8080` or `:8080` into host and port, or raise InputError.

    An IPv4 address may have brackets too, so that a pod can pass `[$(POD_IP)]:8080` in any cluster.
    """
    host, colon, port = bind.rpartition(":")
    if not colon or not port.isdecimal() or int(port) > 65535:
        raise InputError(bind, "not an address", "Write it like 127.0.0.1:8080")
    return host.strip("[]") or "0.0.0.0", int(port)  # noqa: S104  an empty host means all interfaces


class Listener:
    """A listener on a `host:port` address. `port` is the actual port after `start`."""

    def __init__(self, app: server.Handler, bind: str, *, tls: ssl.SSLContext | None = None) -> None:
        self.host, self.port = parse_bind(bind)
        self._listener = server.Listener(app, tls)

    async def start(self) -> None:
        """Bind and serve.

        Raises:
            ExternalError: the address cannot be bound.
        """
        try:
            if self.host == "*":
                self.port = await self._listener.open(self.host, self.port)
            else:
                self.port = self._listener.listen(self._bind())
        except OSError as error:
            raise ExternalError(host_port(self.host, self.port), f"cannot listen: {error.strerror}") from error

    def _bind(self) -> socket.socket:
        family = socket.AF_INET6 if ":" in self.host else socket.AF_INET
        sock = socket.socket(family, socket.SOCK_STREAM)
        try:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            sock.bind((self.host, self.port))
        except OSError:
            sock.close()
            raise
        return sock

    async def stop(self) -> None:
        """Give running requests a few seconds to finish, then close."""
        await self._listener.close(_GRACE)
