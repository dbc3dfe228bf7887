"""Turn the delegation service's errors into those that Heat's APIs pass on to callers."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import contextmanager

from heat.common import exception
from keystoneauth1.exceptions import HttpError, NotFound

from moorage_auth.exceptions import Unavailable
from moorage_auth.osc.responses import absent_at_keystone

from .choice import Refused

LOG = logging.getLogger(__name__)
OUTAGE = "The delegation service or Keystone is unavailable; try again later."


@contextmanager
def as_heat_errors() -> Iterator[None]:
    """Convert delegation errors into Heat's exceptions.

    An outage becomes status 500, since Heat has no 503, and a refusal becomes 403. Only Heat's own exceptions survive
    RPC, and only if they were created with keyword arguments.
    """
    try:
        yield
    except Unavailable as error:
        LOG.warning("Cannot use the delegation service: %s", error)
        raise exception.Error(message=OUTAGE) from None
    except Refused as error:
        raise exception.Forbidden(action=f"a service grant or a trust: {error}") from None
    except HttpError as error:
        raise exception.Forbidden(action=f"a service grant: {reason(error)}") from None


def is_proxys_404(error: BaseException | None) -> bool:
    """Whether one of Heat's own requests got a 404 that Keystone did not write."""
    return isinstance(error, NotFound) and error.response is not None and not absent_at_keystone(error.response)


def reason(error: HttpError) -> str:
    return str(error.message).removesuffix(f" (HTTP {error.http_status})")
