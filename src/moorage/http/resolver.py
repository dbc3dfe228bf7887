"""DNS resolvers for aiohttp. They do not filter addresses; `ssrf` does."""

import asyncio
import re
import socket
import threading
from collections.abc import Callable
from contextlib import suppress

from aiohttp.abc import AbstractResolver, ResolveResult
from aiohttp.resolver import ThreadedResolver

from moorage.process.supervision import log_failure

Lookup = Callable[[str, str], str | None]
"""Maps (namespace, service) to a ClusterIP, or None if the Service does not exist."""

_SERVICE = re.compile(r"([a-z0-9-]+)\.([a-z0-9-]+)\.svc(?:\.cluster\.local)?\.?")


class ServiceResolver(AbstractResolver):
    """Resolves `<service>.<namespace>.svc[.cluster.local]` in one-machine mode, and other names through `fallback`."""

    def __init__(self, lookup: Lookup, fallback: AbstractResolver | None = None) -> None:
        self._lookup = lookup
        self._fallback = fallback or ThreadedResolver()

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        found = _SERVICE.fullmatch(host)
        if found is None:
            return await self._fallback.resolve(host, port, family)
        address = self._lookup(found[2], found[1])
        if address is None:
            raise OSError(None, f"Service {found[1]} does not exist in namespace {found[2]}")
        return [ResolveResult(hostname=host, host=address, port=port, family=socket.AF_INET, proto=0, flags=0)]

    async def close(self) -> None:
        await self._fallback.close()


class SystemResolver(AbstractResolver):
    """Runs each lookup in its own daemon thread.

    The owner of a domain can make lookups hang. That must not exhaust a shared thread pool or delay process exit.
    """

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_UNSPEC
    ) -> list[ResolveResult]:
        loop = asyncio.get_running_loop()
        result: asyncio.Future[list[ResolveResult]] = loop.create_future()

        def settle(found: list[ResolveResult] | None, error: OSError | None) -> None:
            if result.done():
                return
            if error is not None:
                result.set_exception(error)
            else:
                result.set_result(found or [])

        def lookup() -> None:
            found = None
            failed = None
            try:
                found = _getaddrinfo(host, port, family)
            except OSError as error:
                failed = error
            except UnicodeError:
                failed = OSError(None, f"{host} is not a valid host name")
            except Exception as error:  # noqa: BLE001  the caller must not wait forever
                log_failure("resolver", error, host=host)
                failed = OSError(None, f"resolving {host} failed unexpectedly")
            with suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(settle, found, failed)

        threading.Thread(target=lookup, name="resolver", daemon=True).start()
        return await result

    async def close(self) -> None:
        """Do nothing, because there is nothing to release."""


def _getaddrinfo(host: str, port: int, family: socket.AddressFamily) -> list[ResolveResult]:
    found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, family=family)
    flags = socket.AI_NUMERICHOST | socket.AI_NUMERICSERV
    return [
        ResolveResult(hostname=host, host=str(address[0]), port=port, family=kind, proto=protocol, flags=flags)
        for kind, _, protocol, _, address in found
    ]
