"""Read what other resources need to know about a backend, even if its stored form cannot be parsed."""

from contextlib import suppress
from typing import Final

from pydantic import ValidationError

from moorage.core.meta import JsonObject, status_of
from moorage.keystone.types.backend import KIND, KeystoneIdentityBackend, Status
from moorage.schema.model import StoredCondition

_PLACEHOLDER: Final = {"keystoneRef": {"name": "unknown"}, "domain": {"name": "unknown"}, "type": "LDAP"}


def without_spec(obj: JsonObject) -> KeystoneIdentityBackend:
    """Keep the metadata and valid conditions, with a placeholder spec. Deletion is paused, so it is not terminating."""
    conditions = []
    for item in status_of(obj).get("conditions") or ():
        with suppress(ValidationError):
            conditions.append(StoredCondition.model_validate(item))
    backend = KIND.parse({"metadata": {**obj["metadata"], "deletionTimestamp": None}, "spec": _PLACEHOLDER})
    return backend.model_copy(update={"status": Status(conditions=tuple(conditions))})
