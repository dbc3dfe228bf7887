"""Admission checks for PocketIDUserGroup that the CRD schema cannot express."""

import unicodedata
from collections.abc import Iterator
from typing import Final

from moorage.core.meta import JsonObject
from moorage.pocketid.types.references import DELETE
from moorage.pocketid.types.usergroup import KIND, PocketIDUserGroup
from moorage.pocketid.validation import (
    Check,
    admission,
    boolean_annotations,
    claims,
    limit,
    lines,
    one_line,
    renamed,
    same_instance_siblings,
    selector,
)
from moorage.schema.fielderror import duplicate
from moorage.schema.review import Finding, Review

FRIENDLY_LIMIT: Final = 50


def server_limits(group: PocketIDUserGroup, _review: Review) -> Iterator[Finding]:
    yield from limits(group)
    yield from claims(group.spec.custom_claims)
    yield from one_line("spec.name", group.spec.name)
    yield from one_line("spec.friendlyName", group.spec.friendly_name)
    yield from lines("spec.notes", group.spec.notes)


def limits(group: PocketIDUserGroup) -> Iterator[str]:
    """Report derived names that Pocket-ID will refuse. They are warnings at admission and errors afterwards."""
    name = group.spec.name or group.metadata.name
    if len(name) < 2:
        yield "metadata.name: Pocket-ID requires names of at least 2 characters: set spec.name"
    if group.spec.friendly_name is None:
        yield from limit("spec.friendlyName (defaults to the name)", name, FRIENDLY_LIMIT)


def siblings(group: PocketIDUserGroup, review: Review) -> Iterator[Finding]:
    """Reject a second resource with the same group name."""
    desired = _name(review.object)
    path = "spec.name" if group.spec.name else "metadata.name"
    for other in same_instance_siblings(review):
        if _name(other) == desired:
            yield duplicate(path, desired, f"is already claimed by PocketIDUserGroup {other['metadata']['name']}")


def edits(_group: PocketIDUserGroup, review: Review) -> Iterator[Finding]:
    yield from renamed("spec.name", _name, review)


def conflict_keys(obj: JsonObject) -> Iterator[str]:
    yield _name(obj)


def _name(obj: JsonObject) -> str:
    return unicodedata.normalize("NFC", str(obj["spec"].get("name") or obj["metadata"]["name"]))


CHECKS: Final[tuple[Check[PocketIDUserGroup], ...]] = (
    server_limits,
    boolean_annotations(DELETE),
    selector,
    siblings,
    edits,
)
ADMISSION: Final = admission(KIND, CHECKS, conflict_keys)
