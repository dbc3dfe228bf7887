"""Status fields that several kinds share."""

from __future__ import annotations

from typing import Any, Final, Literal

from .model import Model, field
from .rule import Column

HEALTH_COLUMN: Final = Column("Health", "string", ".status.health.verdict")


class _Finding(Model):
    verdict: Literal["Working", "Failing", "Unknown"] = field(doc="Whether it works for users.")
    reason: str = field(doc="The cause, as one CamelCase word.")
    message: str | None = field(None, doc="The cause, in words.")
    next_command: str | None = field(None, doc="A command that shows more, unless it works.")


class CheckStatus(_Finding):
    """The result of one check."""

    name: str = field(doc="What was checked.")


class HealthStatus(_Finding):
    """Whether the resource works for its users."""

    checks: tuple[CheckStatus, ...] | None = field(None, doc="The checks, of which the worst gives the verdict.")
    reached: dict[str, str] | None = field(
        None,
        doc="The address that each check last reached. Its silence is a failure, and that of any other is unknown.",
    )


class HeldChangeStatus(Model):
    """A change that is not rolled out, so that the previous settings stay in effect."""

    cause: str = field(doc="Why it is held, as one CamelCase word.")
    message: str = field(doc="The cause and the fix, in words.")
    fields: tuple[str, ...] | None = field(None, doc="The fields to check, such as spec.ldap.url, if they are known.")
    revision: str | None = field(
        None, doc="The value of the force-rollout annotation that forces it. Absent if it cannot be forced."
    )
    in_effect: dict[str, str] | None = field(None, doc="The running values of held storage settings, by field path.")


def health_field() -> Any:
    """Declare `status.health`."""
    return field(None, doc="Whether the resource works for its users. Ready describes only its configuration.")


def held_change_field() -> Any:
    """Declare `status.heldChange`."""
    return field(None, doc="Present while a change is held back.")


def last_handled_field() -> Any:
    """Declare `status.lastHandledReconcileAt`."""
    return field(None, doc="The value of the moorage.internal/reconcile-at annotation at the last reconcile.")
