"""The fields by which a role ends at a set time, in a backend and in a project."""

from typing import Any

from moorage.schema.model import Model, field


class Expiry(Model):
    """When one role ends."""

    at: str = field(doc="The time in effect.", format="date-time")
    replaced: str | None = field(
        None, doc="The later time that an edit replaced. Writing it again gives no ended role back.", format="date-time"
    )


def expires_at_field() -> Any:
    return field(
        None,
        doc="When the entry counts as removed, as a time with a zone. Deleting the line extends nothing, and never"
        " makes the entry permanent again.",
        min_length=1,
        max_length=40,
        example="2030-02-01T00:00:00Z",
    )


def expiries_field() -> Any:
    return field(None, doc="The end of each role that has one. It is kept for 30 days after that time, at least.")


def next_expiry_field() -> Any:
    return field(None, doc="When the next declared role ends.", format="date-time")
