"""The Secret in which a backend asks its Keystone to run the test of an LDAP edit, and gets the Job's results.

It also has the tested files, so the results survive a restart and never apply to other files.
"""

from datetime import datetime
from typing import Final

from pydantic import BaseModel, ValidationError

from moorage.core.meta import JsonObject
from moorage.core.secret_data import secret_bytes
from moorage.openstack.scripts.access_change import AccessChange
from moorage.openstack.trial.results import Outcome

TRIAL_OF: Final = "moorage.internal/trial-of"
"""The annotation of the Secret that names the backend."""
REQUEST: Final = "request.json"
RESULT: Final = "result.json"
ROLES: Final = ("new", "served")
"""The prefixes of the tested files' data keys."""


class TrialRequest(BaseModel, frozen=True):
    """The backend's part.

    Attributes:
        attempt: counts the requests for the same files.
        trigger: is returned with the result.
        urls: the directory's addresses, which the Job must reach.
        untested_user: the bind account, if its password may be wrong. Such Jobs take turns.
        is_withdrawn: no Job is to run for now.
    """

    attempt: int
    at: datetime
    trigger: str
    urls: tuple[str, ...]
    untested_user: str = ""
    is_withdrawn: bool = False


class TrialResult(BaseModel, frozen=True):
    """The Keystone's part. `change` is missing if the Job did not get that far, and `failure` then says why."""

    attempt: int
    at: datetime
    trigger: str
    declared: Outcome
    in_effect: Outcome
    change: AccessChange | None
    failure: str


def request_in(secret: JsonObject) -> TrialRequest | None:
    return _read(secret, REQUEST, TrialRequest)


def result_in(secret: JsonObject) -> TrialResult | None:
    return _read(secret, RESULT, TrialResult)


def open_request(secret: JsonObject) -> TrialRequest | None:
    """Return the request if it still needs a Job."""
    request = request_in(secret)
    result = result_in(secret)
    if request is None or request.is_withdrawn or (result and result.attempt == request.attempt):
        return None
    return request


def _read[Part: BaseModel](secret: JsonObject, name: str, model: type[Part]) -> Part | None:
    try:
        return model.model_validate_json(secret_bytes(secret, name))
    except ValidationError:
        return None
