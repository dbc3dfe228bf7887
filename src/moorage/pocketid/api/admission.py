"""Admission checks for PocketIDAPI that the CRD schema cannot express."""

import re
from collections.abc import Iterator
from typing import Final

from moorage.core.invisible import has_invisible
from moorage.core.meta import JsonObject
from moorage.pocketid.types.api import KIND, PocketIDAPI
from moorage.pocketid.types.references import DELETE
from moorage.pocketid.validation import (
    Check,
    admission,
    boolean_annotations,
    limit,
    one_line,
    same_instance_siblings,
    selector,
)
from moorage.schema.fielderror import duplicate, invalid
from moorage.schema.review import Finding, Review

NAME_LIMIT: Final = 50
KEY_LIMIT: Final = 128
PERMISSION_NAME_LIMIT: Final = 50
DESCRIPTION_LIMIT: Final = 200
_URI: Final = re.compile(r"(?i)(?!(javascript|data):)[a-z][a-z0-9+.-]*:[^#]")


def normalized(resource: str) -> str:
    """Strip trailing slashes, as Pocket-ID does."""
    return resource.rstrip("/")


def audience(api: PocketIDAPI, _review: Review) -> Iterator[Finding]:
    resource = api.spec.resource
    if has_invisible(resource) or any(char.isspace() for char in resource):
        yield invalid("spec.resource", resource, "must not contain whitespace or control characters")
    elif not normalized(resource):
        yield invalid("spec.resource", resource, "must not consist only of slashes")
    elif "#" in resource or not _URI.match(resource):
        yield (
            "spec.resource: Pocket-ID requires a URI without a fragment, such as https://api.example.com or"
            " urn:example:api: the server will refuse this"
        )
    elif normalized(resource) != resource:
        yield f"spec.resource: Pocket-ID removes trailing slashes; tokens carry {normalized(resource)}"


def server_limits(api: PocketIDAPI, _review: Review) -> Iterator[Finding]:
    """Warn about values that Pocket-ID will refuse."""
    yield from limits(api)
    yield from one_line("spec.name", api.spec.name)
    for index, item in enumerate(api.spec.permissions or ()):
        yield from one_line(f"spec.permissions[{index}].name", item.name)
        yield from one_line(f"spec.permissions[{index}].icon", item.icon)
        if item.key.lower() == "client_groups":
            yield f"spec.permissions[{index}].key: Pocket-ID 3.1 and later reserve {item.key}, and refuse it; rename it"
        if item.cimd_access and not api.spec.cimd_access:
            yield f"spec.permissions[{index}].cimdAccess: has no effect while spec.cimdAccess is not true"


def limits(api: PocketIDAPI) -> Iterator[str]:
    """Report values that Pocket-ID will refuse. They are warnings at admission and errors during reconciliation."""
    spec = api.spec
    name = spec.name or api.metadata.name
    path = "spec.name" if spec.name else "metadata.name"
    yield from limit(path, name, NAME_LIMIT)
    if len(name) < 2:
        yield f"{path}: Pocket-ID requires names of at least 2 characters: set spec.name"
    for index, item in enumerate(spec.permissions or ()):
        yield from limit(f"spec.permissions[{index}].key", item.key, KEY_LIMIT)
        yield from limit(f"spec.permissions[{index}].name", item.name, PERMISSION_NAME_LIMIT)
        yield from limit(f"spec.permissions[{index}].description", item.description, DESCRIPTION_LIMIT)


def siblings(api: PocketIDAPI, review: Review) -> Iterator[Finding]:
    """Reject a second resource with the same audience."""
    for other in same_instance_siblings(review):
        if normalized(other["spec"]["resource"]) == normalized(api.spec.resource):
            detail = f"is already claimed by PocketIDAPI {other['metadata']['name']}"
            yield duplicate("spec.resource", api.spec.resource, detail)


def conflict_keys(obj: JsonObject) -> Iterator[str]:
    yield normalized(obj["spec"]["resource"])


CHECKS: Final[tuple[Check[PocketIDAPI], ...]] = (
    audience,
    server_limits,
    boolean_annotations(DELETE),
    selector,
    siblings,
)
ADMISSION: Final = admission(KIND, CHECKS, conflict_keys)
