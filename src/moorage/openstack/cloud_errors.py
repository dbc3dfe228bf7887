"""Describe keystoneauth's failures in plain words. Its own texts nest the reprs of requests and urllib3."""

from __future__ import annotations

import re
from typing import Final

from keystoneauth1 import exceptions

from moorage.core.errors import MoorageError, RefusedError, TransportError
from moorage.core.printable import printable

_URL: Final = re.compile(r"(https?://)(?:[^\s/]*@)?([^\s?]*[^\s?:.])")
_ROOT_CAUSE: Final = re.compile(r"\[(?:Errno -?\d+|SSL(?:: \w+)?)\] ([^'\"()]+)")
"""Finds the operating system's or OpenSSL's message."""
_UNTRUSTED: Final = "its certificate is not trusted"
_CAUSES: Final = {
    "CERTIFICATE_VERIFY_FAILED|NO_CERTIFICATE_OR_CRL_FOUND|CertificateError": _UNTRUSTED,
    "ProxyError": "the proxy is unreachable or refused the connection",
    "WRONG_VERSION_NUMBER|RECORD_LAYER_FAILURE|record layer failure": "the server does not use TLS on this port",
    "timed out": "no response in time",
    "RemoteDisconnected|IncompleteRead|SSLEOFError": "the server closed the connection",
    "BadStatusLine": "the response is not valid HTTP",
}
_CHECK: Final = "Check the address, and that the service is running"
TRUST_FIX: Final = "Set cacert or OS_CACERT to its CA"


def is_untrusted(error: Exception) -> bool:
    return cause_of(error) == _UNTRUSTED


def cause_of(error: Exception) -> str:
    text = str(error)
    if isinstance(error, exceptions.InvalidResponse):
        return "the response is not from the Identity API"
    if not isinstance(error, exceptions.ConnectionError | exceptions.DiscoveryFailure):
        return text

    for pattern, cause in _CAUSES.items():
        if re.search(pattern, text):
            return cause
    if found := _ROOT_CAUSE.search(text):
        return found[1].strip()
    if isinstance(error, exceptions.ConnectionError):
        return "the connection failed or broke"

    status = re.search(r" \(HTTP \d+\)", text)
    return f"it does not list the versions of the Identity API{status[0] if status else ''}"


def translate(error: exceptions.ClientException, auth_url: str) -> MoorageError:
    """Keep a service's own error message. Any other failure is reported with the address that failed."""
    kind = RefusedError if isinstance(error, exceptions.HTTPClientError) else TransportError
    response = getattr(error, "response", None)
    if isinstance(error, exceptions.HttpError) and "json" in getattr(response, "headers", {}).get("Content-Type", ""):
        return kind(str(error))

    address = _URL.search(f"{getattr(response, 'url', '')} {error} {auth_url}")
    what = address.expand(r"\1\2") if address else "the cloud"
    return kind(printable(what), printable(cause_of(error).rstrip(".")), TRUST_FIX if is_untrusted(error) else _CHECK)
