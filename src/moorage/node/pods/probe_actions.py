"""Run one exec, httpGet, tcpSocket or sleep handler for a probe or hook.

Failures are returned, not raised. Redirects are not followed. Like the kubelet, it does not verify certificates.
"""

import asyncio
import contextlib
import ssl
import string
from collections.abc import Mapping
from dataclasses import dataclass, field
from urllib.parse import quote

import aiohttp

from moorage.core.errors import MoorageError
from moorage.core.meta import JsonObject
from moorage.core.urls import host_port
from moorage.http.endpoint import Endpoint
from moorage.http.errors import ConnectError, HttpError
from moorage.node.pods.container import Run
from moorage.node.pods.execution import run_inside
from moorage.node.pods.probes import ProbeResult


def named_ports(container: JsonObject) -> dict[str, int]:
    return {item["name"]: item["containerPort"] for item in container.get("ports") or () if item.get("name")}


@dataclass(frozen=True, slots=True)
class HandlerRunner:
    """Runs handlers against one container. `more` holds extra environment variables for commands."""

    pod_ip: str
    ports: Mapping[str, int]
    run: Run
    more: Mapping[str, str] = field(default_factory=dict)

    async def __call__(self, probe: JsonObject) -> ProbeResult:
        return await self.attempt(probe, float(probe.get("timeoutSeconds", 1)))

    async def attempt(self, handler: JsonObject, timeout: float) -> ProbeResult:
        try:
            async with asyncio.timeout(timeout):
                return await self._run_handler(handler, timeout)
        except TimeoutError:
            return ProbeResult(False, f"no answer within {timeout:g}s")
        except (OSError, ValueError, HttpError, MoorageError) as error:
            is_closed = isinstance(error, ConnectionRefusedError) or type(error) is ConnectError  # not TLS or DNS
            return ProbeResult(False, str(error), is_closed)

    async def _run_handler(self, handler: JsonObject, timeout: float) -> ProbeResult:
        if part := handler.get("exec"):
            ran = await run_inside(self.run, part["command"], timeout, self.more)
            return ProbeResult(ran.code == 0, ran.output.strip() or f"exit code {ran.code}")
        if part := handler.get("httpGet"):
            return await self._http(part)
        if part := handler.get("tcpSocket"):
            _, writer = await asyncio.open_connection(part.get("host") or self.pod_ip, self._port(part["port"]))
            writer.close()
            with contextlib.suppress(OSError):
                await writer.wait_closed()
            return ProbeResult(True)
        if part := handler.get("sleep"):
            await asyncio.sleep(part["seconds"])
            return ProbeResult(True)
        return ProbeResult(False, f"handler {', '.join(handler)} is not served here")

    def _port(self, port: int | str) -> int:
        if isinstance(port, int) or port.isdecimal():
            return int(port)
        if port not in self.ports:
            raise OSError(f"couldn't find port: {port!r}")
        return self.ports[port]

    async def _http(self, part: JsonObject) -> ProbeResult:
        host, port = part.get("host") or self.pod_ip, self._port(part["port"])
        tls = _any_certificate() if part.get("scheme", "HTTP").upper() == "HTTPS" else None
        authority = host_port(host, port)
        target = "/" + quote((part.get("path") or "").removeprefix("/"), safe=string.punctuation)
        headers = {"User-Agent": "kube-probe/moorage", "Accept": "*/*", "Connection": "close"}
        headers |= {header["name"].title(): header["value"] for header in part.get("httpHeaders") or ()}
        async with (
            contextlib.aclosing(Endpoint(f"{'https' if tls else 'http'}://{authority}", keepalive=0)) as endpoint,
            endpoint.request(
                "GET", target, headers=[*headers.items()], tls=tls, timeout=aiohttp.ClientTimeout()
            ) as response,
        ):
            return ProbeResult(200 <= response.status < 400, f"HTTP probe failed with statuscode: {response.status}")


def _any_certificate() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context
