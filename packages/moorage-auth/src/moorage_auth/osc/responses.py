"""Send a command's requests: wait out a rate limit, and tell a missing object from a proxy's missing route."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from time import sleep
from typing import Any

from keystoneauth1.exceptions import HttpError, NotFound, from_response
from keystoneauth1.session import Session
from requests import Response

PATIENCE_SECONDS = 120
"""The longest time for which one request waits for a rate limit."""


class Absent(NotFound):
    """The server itself reports that the object does not exist, or that the caller may not see it.

    Catch this instead of NotFound, which keystoneauth also raises if a proxy refuses a new login with 404.
    """


class Unrouted(HttpError):
    """A 404 that says nothing about the object."""

    http_status = 404
    message = "The request did not reach the service. Check its address and any proxy"


def absent_at_delegation(response: Response) -> bool:
    return _error_code(response) == "not_found"


def absent_at_keystone(response: Response) -> bool:
    error = _error(response)
    return error.get("code") == 404 and "title" in error


def absent_at_heat(response: Response) -> bool:
    return _error(response).get("type") in ("EntityNotFound", "NotFound")


def send(
    session: Session,
    url: str,
    method: str,
    *,
    patience: float = PATIENCE_SECONDS,
    raise_exc: bool = True,
    is_absent: Callable[[Response], bool] = absent_at_delegation,
    **options: Any,
) -> Response:
    """Send a request as `session.request` does, but wait out a rate limit.

    keystoneauth's own retries ignore `Retry-After`, and would also repeat a request that exceeds a quota.
    A 404 raises Absent if `is_absent` recognizes it as the server's own, and Unrouted otherwise.
    """
    backoff = 1
    while True:
        response = session.request(url, method, raise_exc=False, **options)
        if response.status_code != 429 or _error_code(response) == "quota_exceeded":
            break

        requested = response.headers.get("Retry-After", "")
        delay = max(1.0, float(requested)) if requested.isdecimal() else backoff
        if delay > patience:
            break

        sleep(delay)
        patience -= delay
        backoff *= 2

    if not raise_exc or response.status_code < 400:
        return response

    if response.status_code != 404:
        raise from_response(response, method, url)
    if not is_absent(response):
        raise Unrouted(response=response, url=url, method=method)

    message = str(_error(response).get("message", ""))
    request_id = response.headers.get("X-OpenStack-Request-ID")
    raise Absent(message, response=response, request_id=request_id, url=url, method=method)


def _error_code(response: Response) -> object:
    return _error(response).get("error")


def _error(response: Response) -> dict[str, object]:
    with suppress(ValueError, LookupError, TypeError):
        return dict(response.json()["error"])
    return {}
