"""Derive the shared fields that a stored status lacks from its other fields."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .status import GatedStatus, ObjectionStatus


def held_objections(status: GatedStatus, revision: str) -> list[ObjectionStatus]:
    """Read the failed tests of a revision from `heldChange`, for a status without them in `rejections`."""
    objections = status.held_change.each if status.held_change else ()
    return [item for item in objections if item.revision == revision]
