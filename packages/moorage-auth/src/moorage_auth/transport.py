"""HTTP requests to the delegation service."""

from __future__ import annotations

import os
import ssl
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from http.cookiejar import DefaultCookiePolicy
from time import monotonic
from typing import Any, TypeVar

import requests
from requests.adapters import HTTPAdapter
from urllib3.util.ssl_ import create_urllib3_context

from .exceptions import Unavailable, Unreachable

Json = dict[str, Any]
T = TypeVar("T")
CONNECTIONS = 4
"""Attempts per request. A load balancer may give several in a row to the same node."""
CONNECT_TIMEOUT = 5
_PARTIAL_CHAIN = 0x80000  # ssl.VERIFY_X509_PARTIAL_CHAIN, which Python 3.9 lacks


def error_code(body: object) -> str | None:
    """The code in an error of the `/v4` API. A proxy's or Keystone's own error has none."""
    error = body.get("error") if isinstance(body, dict) else None
    code = error.get("error") if isinstance(error, dict) else None
    return code if isinstance(code, str) else None


def _is_own_error(status: int, body: Json) -> bool:
    """Whether the delegation service wrote an error response. A proxy's says nothing about a token or a grant."""
    if status == 404:  # the service has another code for a path that it does not know
        return error_code(body) == "not_found"

    is_oauth_error = isinstance(body.get("error"), str) and "error_description" in body
    return is_oauth_error or error_code(body) is not None


def is_node_failure(error: Unavailable) -> bool:
    """Whether another node may succeed at once. A node that has lost a dependency sends 503 with `Retry-After: 1`."""
    return isinstance(error, Unreachable) or (error.http_status, error.retry_after) == (503, 1)


class TlsAdapter(HTTPAdapter):
    """Accepts the CAs that curl accepts: intermediate ones, and those without extensions such as key usage.

    urllib3's defaults for both depend on the Python version.
    """

    def __init__(self, extra_ca: str | None = None) -> None:
        super().__init__()
        self._extra_ca = extra_ca

    def cert_verify(self, conn: Any, url: str, verify: Any, cert: Any) -> None:
        # Some releases of requests keep the default CAs only in a shared context, which this replaces.
        authorities = requests.utils.DEFAULT_CA_BUNDLE_PATH if verify is True else verify
        super().cert_verify(conn, url, authorities, cert)  # type: ignore[no-untyped-call]

        context = create_urllib3_context(cert_reqs=ssl.CERT_REQUIRED if verify else ssl.CERT_NONE)
        if hasattr(context, "verify_flags"):  # not if the host service has replaced `ssl` with pyOpenSSL
            context.verify_flags |= _PARTIAL_CHAIN
            context.verify_flags &= ~ssl.VERIFY_X509_STRICT

        if self._extra_ca and os.path.isdir(self._extra_ca):
            context.load_verify_locations(capath=self._extra_ca)
        elif self._extra_ca and os.path.isfile(self._extra_ca):
            context.load_verify_locations(cafile=self._extra_ca)

        conn.conn_kw["ssl_context"] = context


def open_session(extra_ca: str | None) -> requests.Session:
    session = requests.Session()
    session.mount("https://", TlsAdapter(extra_ca))
    # A load balancer's cookie would send a repeated request to the node that has just failed.
    session.cookies.set_policy(DefaultCookiePolicy(allowed_domains=[]))
    return session


@dataclass(frozen=True)
class Transport:
    """Opens a connection per request, so that a rotated SVID or trust bundle takes effect at once.

    It bypasses keystoneauth1's session, which pools connections and writes form bodies to the debug log.
    """

    endpoint: str
    verify: str | bool = True
    cert: tuple[str, str] | None = None
    timeout: float = 10
    extra_ca: str | None = None
    """A file or directory of CAs that are trusted, if it exists, in addition to those of `verify`."""

    def request(
        self,
        method: str,
        path: str,
        *,
        form: Json | None = None,
        json: Json | None = None,
        headers: dict[str, str] | None = None,
    ) -> tuple[int, Json]:
        """Return the status and JSON body of a success or of the service's own refusal, or raise Unavailable."""
        url = self.endpoint.rstrip("/") + path
        try:
            with self._session() as session:
                response = session.request(
                    method,
                    url,
                    data=form,
                    json=json,
                    headers={"Cache-Control": "no-cache", **(headers or {})},
                    verify=self.verify,
                    cert=self.cert,
                    timeout=(min(self.timeout, CONNECT_TIMEOUT), self.timeout),
                    allow_redirects=False,
                )
        except OSError as error:
            raise Unreachable(f"Cannot reach {url}: {error}") from None

        status = response.status_code
        if status == 204:
            return status, {}
        try:
            body = response.json()
        except ValueError:
            body = None
        # A full quota shares its status with rate limits, but waiting does not help.
        if status >= 500 or (status == 429 and error_code(body) != "quota_exceeded"):
            delay = response.headers.get("Retry-After", "")
            raise Unavailable(
                f"{url} is unavailable", http_status=status, retry_after=int(delay) if delay.isdecimal() else 0
            )
        if not isinstance(body, dict) or (status >= 300 and not _is_own_error(status, body)):
            message = f"{url} did not respond as the delegation service; check the configured URL and any proxy"
            raise Unavailable(message, http_status=status)
        return status, body

    def _session(self) -> AbstractContextManager[requests.Session]:
        return open_session(self.extra_ca)

    def fail_over(self, send: Callable[[], T]) -> T:
        """Call `send` again after a node's failure, until `timeout` has passed. It must be safe to repeat."""
        deadline = monotonic() + self.timeout
        for _ in range(CONNECTIONS - 1):
            try:
                return send()
            except Unavailable as error:
                if not is_node_failure(error) or monotonic() >= deadline:
                    raise
        return send()

    def describe_token(self, token: str, *, with_catalog: bool = True) -> Json | None:
        """The token's current Identity v3 body, or None if it is no longer valid."""
        path = "/v3/auth/tokens" if with_catalog else "/v3/auth/tokens?nocatalog"
        status, body = self.request("GET", path, headers={"X-Auth-Token": token, "X-Subject-Token": token})
        if status in (401, 404):
            return None
        if status != 200 or not isinstance(body.get("token"), dict):
            raise Unavailable(f"{self.endpoint} did not describe the token", http_status=status)
        return body
