"""An aiohttp connector that tunnels through a SOCKS5 proxy, such as `ssh -D`."""

import asyncio
import ssl
from typing import Any

import aiohttp
from aiohttp.client_proto import ResponseHandler
from python_socks import ProxyError, ProxyType
from python_socks.async_.asyncio import Proxy
from yarl import URL

from .connector import Connector
from .errors import ConnectError

_DEFAULT_PORT = 1080


class SocksConnector(Connector):
    """The proxy resolves host names, as it does for Go programs."""

    def __init__(self, proxy: str, **options: Any) -> None:
        super().__init__(**options)
        self._proxy = URL(proxy)

    async def _create_connection(
        self, req: aiohttp.ClientRequest, traces: Any, timeout: aiohttp.ClientTimeout
    ) -> ResponseHandler:
        del traces, timeout  # the caller enforces the connect timeout
        host = req.url.raw_host or ""
        tls = self._get_ssl_context(req)
        url = self._proxy

        proxy = Proxy(
            ProxyType.SOCKS5, url.raw_host or "", url.explicit_port or _DEFAULT_PORT, url.user, url.password, rdns=True
        )

        try:
            tunnel = await proxy.connect(host, req.port or 0)
        except ProxyError as error:
            raise ConnectError(f"the proxy refused the connection: {error}") from None
        except OSError as error:
            raise ConnectError(f"the proxy is unreachable: {error.strerror or error}") from None

        name = (req.server_hostname or host) if tls else None
        try:
            loop = asyncio.get_running_loop()
            return (await loop.create_connection(self._factory, sock=tunnel, ssl=tls, server_hostname=name))[1]
        except ssl.SSLCertVerificationError as error:
            raise aiohttp.ClientConnectorCertificateError(req.connection_key, error) from None
        except ssl.SSLError as error:
            raise aiohttp.ClientConnectorSSLError(req.connection_key, error) from None
        except OSError as error:
            raise aiohttp.ClientConnectorError(req.connection_key, error) from None
