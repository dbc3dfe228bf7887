"""Identify the Keystone of a stored backend or project. A Keystone and an ExternalKeystone may have the same name."""

from typing import Final

from moorage.core.meta import JsonObject, Key, ResourceType, key_of, text_at
from moorage.keystone.types.backend import GROUP, VERSION

KEYSTONES: Final = ResourceType(GROUP, VERSION, "Keystone", "keystones")
EXTERNAL_KEYSTONES: Final = ResourceType(GROUP, VERSION, "ExternalKeystone", "externalkeystones")
MISSING_KIND: Final = (
    "to use the ExternalKeystone of that name, create this resource with keystoneRef.kind: ExternalKeystone"
)
# The reasons why a resource cannot use its Keystone.
NO_KEYSTONE: Final = "KeystoneNotFound"
NO_CREDENTIAL: Final = "AdminSecretUnavailable"
API_NOT_READY: Final = "WaitingForKeystoneAPI"

BY_KEYSTONE: Final = "backend-by-keystone"
"""Index of backends by `keystone_id`."""


def is_external(backend: JsonObject) -> bool:
    return text_at(backend, "spec", "keystoneRef", "kind") == EXTERNAL_KEYSTONES.kind


def keystone_type(backend: JsonObject) -> ResourceType:
    return EXTERNAL_KEYSTONES if is_external(backend) else KEYSTONES


def keystone_key(backend: JsonObject) -> Key:
    return Key(backend["metadata"].get("namespace", ""), text_at(backend, "spec", "keystoneRef", "name"))


def keystone_reference(backend: JsonObject) -> tuple[ResourceType, str] | None:
    """Return the type and name of the Keystone for admission, whose input may be unvalidated."""
    name = text_at(backend, "spec", "keystoneRef", "name")
    return (keystone_type(backend), name) if name else None


def keystone_id(backend: JsonObject) -> str:
    """The index value that all backends of one Keystone share."""
    key = keystone_key(backend)
    return _external_id(key) if is_external(backend) else str(key)


def external_id(keystone: JsonObject) -> str:
    """The `keystone_id` of an ExternalKeystone's backends."""
    return _external_id(key_of(keystone))


def _external_id(key: Key) -> str:
    return f"external:{key}"  # no namespace contains a colon
