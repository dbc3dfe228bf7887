"""Count the failed requests for users and groups that may have been a bind which a directory refused."""

from datetime import datetime
from http import HTTPStatus

from moorage.core.health import Check, Result
from moorage.openstack.identity.errors import (
    Forbidden,
    IdentityError,
    InvalidResponse,
    NotConnected,
    NotFound,
    Unauthorized,
)
from moorage.runtime.lockouts import Attempts


def may_be_failed_bind(error: IdentityError) -> bool:
    """Keystone reports a refused bind with 500, or fails to respond."""
    if isinstance(error, NotConnected | InvalidResponse) or error.status == HTTPStatus.BAD_GATEWAY:
        return False

    # With these, Keystone refused the caller before any bind, or bound successfully and missed an object.
    return not isinstance(error, Unauthorized | Forbidden | NotFound)


def count_failure(attempts: Attempts, error: IdentityError, now: datetime) -> None:
    if may_be_failed_bind(error):
        attempts.refused(Check("Lookup", Result.FAILED, "IdentityAPIError", str(error)), now)
