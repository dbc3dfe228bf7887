"""Download a provider's document as the operator will: without redirects or a proxy, and with only the given CAs."""

import asyncio
import socket
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from yarl import URL

from moorage.core.addresses import internal
from moorage.core.errors import ExternalError, InputError
from moorage.core.urls import url_fault, without_user
from moorage.http.client import Call, Calls
from moorage.http.endpoint import Response
from moorage.http.errors import HttpError
from moorage.http.ssrf import unusable
from moorage.http.tls import client_context

_TIMEOUT: Final = 15.0


def download(option: str, url: str, certificates: str) -> bytes:
    if why := unusable(url) or url_fault(url):
        raise InputError(option, why, "Copy the address from the provider's settings")

    try:
        response = asyncio.run(_get(URL(url), certificates))
    except (HttpError, TimeoutError) as error:
        fix = f"Check {option}. For a private CA, give --ca-file"
        raise ExternalError(url, str(error) or "no response in time", fix) from None

    if location := response.headers.get("location"):
        why = f"redirects to {without_user(location)}, and Moorage follows no redirect"
        raise InputError(url, why, f"Give the final address in {option}")
    if response.status != 200:
        raise ExternalError(url, f"returns HTTP {response.status}", f"Check {option}, including its path")
    return response.body


async def _get(url: URL, certificates: str) -> Response:
    async with Calls() as calls:
        server = calls.server(str(url.origin()), client_context(cadata=certificates or None))
        return await server.send(Call("GET", url.raw_path_qs, [("Accept", "*/*")]), _TIMEOUT)


def network_notes(url: str, certificates: str) -> Iterator[str]:
    """Describe what the operator needs to repeat the download. `lint` covers a host that is itself an address."""
    target = URL(url)
    if target.scheme == "https" and not certificates:
        yield "This machine trusts the server's certificate. If its CA is private, Moorage needs it too: use --ca-file."

    host = target.raw_host or ""
    with suppress(OSError):
        address = str(socket.getaddrinfo(host, target.port)[0][4][0])
        if internal(address) and not internal(host):
            yield f"{host} has the private address {address}, so the operator needs --allow-private-networks for it."
