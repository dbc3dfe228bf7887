"""Transport errors, classified by whether the server may have received the request."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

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


AIOHTTP_ERRORS: Final = (TimeoutError, aiohttp.ClientError, HttpProcessingError)


def translated(error: BaseException) -> HttpError | TimeoutError:
    """Replace one of aiohttp's errors, whose texts quote URLs and headers that may contain secrets."""
    match error:
        case TimeoutError():
            return TimeoutError()
        case aiohttp.ClientConnectorCertificateError():
            reason = getattr(error.certificate_error, "verify_message", error.certificate_error)
            return TlsError(f"its certificate is not trusted: {reason}")
        case aiohttp.ClientSSLError():
            return TlsError(f"TLS handshake failed: {_tls_reason(error.os_error)}")
        case aiohttp.ClientHttpProxyError():
            return ConnectError(f"the proxy refused the connection with status {error.status}")
        case aiohttp.ClientProxyConnectionError():
            return ConnectError(f"the proxy is unreachable: {_os_reason(error)}")
        case aiohttp.ClientConnectorDNSError():
            return UnknownHost(_os_reason(error))
        case aiohttp.ClientConnectorError():
            return ConnectError(_os_reason(error))
        case aiohttp.InvalidURL():
            return ConnectError("the address is invalid")
        case aiohttp.ClientConnectionError():
            return ReadError("the server closed the connection")
        case aiohttp.ClientPayloadError():
            return ReadError("the response body is incomplete or corrupt")
    return ReadError("the response is not valid HTTP")


@contextmanager
def translate_errors() -> Iterator[None]:
    """Replace the errors that aiohttp raises within the block."""
    try:
        yield
    except AIOHTTP_ERRORS as error:
        raise translated(error) from None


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
