"""Handle the two responses that must not end a long command: a rate limit, and an object that is already gone."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from time import sleep
from typing import Any

from keystoneauth1.exceptions import NotFound, from_response
from keystoneauth1.session import Session
from requests import Response

PATIENCE_SECONDS = 120
"""The longest time for which one request waits for a rate limit."""


def send(
    session: Session,
    url: str,
    method: str,
    *,
    patience: float = PATIENCE_SECONDS,
    raise_exc: bool = True,
    **options: Any,
) -> Response:
    """Send a request as `session.request` does, but wait out a rate limit.

    keystoneauth's own retries ignore `Retry-After`, and would also repeat a request that exceeds a quota.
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

    if raise_exc and response.status_code >= 400:
        raise from_response(response, method, url)
    return response


@contextmanager
def ignoring_gone() -> Iterator[None]:
    """Suppress the delegation service's own 404. That of a proxy does not prove that the object is gone.

    The service also responds so for an object that the caller may not see. Use this only for one that it has listed.
    """
    try:
        yield
    except NotFound as error:
        if error.response is None or _error_code(error.response) != "not_found":
            raise


def _error_code(response: Response) -> object:
    with suppress(ValueError, LookupError, TypeError):
        return response.json()["error"]["error"]
    return None
