"""Transport errors, classified by whether the server may have received the request."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager

import aiohttp
from aiohttp.http import HttpProcessingError


class HttpError(Exception):
    """No complete response was received."""


class ConnectError(HttpError):
    """No connection was established, so nothing was sent."""

    def __init__(self, reason: str) -> None:
        self.reason = reason
        super().__init__(f"cannot connect: {reason.lower()}")


class UnknownHost(ConnectError):
    """The host name does not resolve."""


class TlsError(ConnectError):
    """The TLS handshake failed. Retrying will not help."""

    def __str__(self) -> str:
        return self.reason


class ReadError(HttpError):
    """The response was missing, incomplete or malformed. The server may have processed the request."""


class StaleConnection(ReadError):
    """A reused connection closed before the response began, most likely because of the server's idle timeout."""


class ResponseTooLarge(ReadError):
    def __init__(self, limit: int, status: int) -> None:
        self.status = status
        super().__init__(f"the response is larger than {limit} bytes")


@contextmanager
def translate_errors() -> Iterator[None]:
    """Replace aiohttp's errors, whose texts quote URLs and headers that may contain secrets."""
    try:
        yield
    except TimeoutError:
        raise TimeoutError from None
    except aiohttp.ClientConnectorCertificateError as error:
        reason = getattr(error.certificate_error, "verify_message", error.certificate_error)
        raise TlsError(f"its certificate is not trusted: {reason}") from None
    except aiohttp.ClientSSLError as error:
        raise TlsError(f"TLS handshake failed: {_tls_reason(error.os_error)}") from None
    except aiohttp.ClientHttpProxyError as error:
        raise ConnectError(f"the proxy refused the connection with status {error.status}") from None
    except aiohttp.ClientProxyConnectionError as error:
        raise ConnectError(f"the proxy is unreachable: {_os_reason(error)}") from None
    except aiohttp.ClientConnectorError as error:
        failure = UnknownHost if isinstance(error, aiohttp.ClientConnectorDNSError) else ConnectError
        raise failure(_os_reason(error)) from None
    except aiohttp.InvalidURL:
        raise ConnectError("the address is invalid") from None
    except aiohttp.ClientConnectionError:
        raise ReadError("the server closed the connection") from None
    except aiohttp.ClientPayloadError:
        raise ReadError("the response body is incomplete or corrupt") from None
    except (aiohttp.ClientError, HttpProcessingError):
        raise ReadError("the response is not valid HTTP") from None


def _os_reason(error: aiohttp.ClientConnectorError) -> str:
    """Return a readable reason for a failed connection.

    asyncio replaces the system's message with `Connect call failed` and the repr of each address.
    """
    reason = error.strerror or str(error.os_error)
    if "Connect call failed" in reason:
        return os.strerror(error.errno) if error.errno else "none of its addresses accepts connections"
    return reason or "the server closed the connection"


def _tls_reason(error: OSError) -> str:
    code = getattr(error, "reason", None) or ""
    if code in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE") or "record layer failure" in str(error):
        return "the server does not use TLS on this port"
    return code.lower().replace("_", " ") or str(error)
