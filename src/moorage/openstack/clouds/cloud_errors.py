"""Describe keystoneauth's failures in plain words. Its own texts nest the reprs of requests and urllib3."""

import re
from typing import Final

from keystoneauth1 import exceptions

from moorage.core.errors import MoorageError, RefusedError, TransportError
from moorage.core.printable import printable

_URL: Final = re.compile(r"(https?://)(?:[^\s/]*@)?([^\s?]*[^\s?:.])")
_ROOT_CAUSE: Final = re.compile(r"\[(?:Errno -?\d+|SSL(?:: \w+)?)\] ([^'\"()]+)")
"""Finds the operating system's or OpenSSL's message."""
_UNTRUSTED: Final = "its certificate is not trusted"
_WRONG_HOST: Final = "its certificate is for another host"
_OUT_OF_DATE: Final = "its certificate or that of its CA has expired, or is not valid yet"
_NO_CA: Final = "the CA file contains no certificate"
_CAUSES: Final = {
    "Hostname mismatch|IP address mismatch|CertificateError": _WRONG_HOST,
    "certificate has expired|certificate is not yet valid": _OUT_OF_DATE,
    "NO_CERTIFICATE_OR_CRL_FOUND": _NO_CA,
    "CERTIFICATE_VERIFY_FAILED": _UNTRUSTED,
    "ProxyError": "the proxy is unreachable or refused the connection",
    "WRONG_VERSION_NUMBER|RECORD_LAYER_FAILURE|record layer failure": "the server does not use TLS on this port",
    "timed out": "no response in time",
    "RemoteDisconnected|IncompleteRead|SSLEOFError": "the server closed the connection",
    "BadStatusLine": "the response is not valid HTTP",
}
_CHECK: Final = "Check the address, and that the service is running"
_CERTIFICATE_FIXES: Final = {
    _UNTRUSTED: "Set cacert or OS_CACERT to a file with the CA that signed it",
    _WRONG_HOST: "Use a host from the certificate's subject alternative names",
    _OUT_OF_DATE: "Check this machine's clock, or have the certificate renewed",
    _NO_CA: "Set cacert or OS_CACERT to a PEM file",
}
_VERIFICATION: Final = re.compile(r"certificate verify failed: ([^'\"()]+)")


def certificate_fix(error: Exception) -> str | None:
    """Return the fix if the server's certificate was refused."""
    return _CERTIFICATE_FIXES.get(_known_cause(error))


def _known_cause(error: Exception) -> str:
    return next((cause for pattern, cause in _CAUSES.items() if re.search(pattern, str(error))), "")


def cause_of(error: Exception) -> str:
    text = str(error)
    if isinstance(error, exceptions.InvalidResponse):
        return "the response is not from the Identity API"
    if not isinstance(error, exceptions.ConnectionError | exceptions.DiscoveryFailure):
        return text

    cause = _known_cause(error)
    if cause == _UNTRUSTED and (detail := _VERIFICATION.search(text)):
        return f"{cause} ({detail[1].strip()})"
    if cause:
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
    return kind(printable(what), printable(cause_of(error).rstrip(".")), certificate_fix(error) or _CHECK)
