"""Status fields that several kinds share."""

from typing import Any, Final, Literal, Protocol

from moorage.core.edits import HeldChange

from .model import Model, field
from .rule import Column

HEALTH_COLUMN: Final = Column("Health", "string", ".status.health.verdict")


class _Finding(Model):
    verdict: Literal["Working", "Failing", "Unknown"] = field(doc="The result.")
    reason: str = field(doc="The cause, as one CamelCase word.")
    message: str | None = field(None, doc="The cause, in words.")
    next_command: str | None = field(None, doc="A command that shows more, unless it works.")


class CheckStatus(_Finding):
    """The result of one check."""

    name: str = field(doc="What was checked.")


class RefusalStatus(Model):
    """A login that is not repeated for a while, so that its account is not locked."""

    name: str = field(doc="What needs the login.")
    revision: str = field(doc="Identifies the credential. Another one is tried at once.")
    count: int = field(doc="Number of consecutive refusals.", format="int32")
    retry_at: str = field(doc="Earliest time of the next attempt.", format="date-time")
    probe_at: str | None = field(None, doc="Value of the moorage.internal/probe-at annotation at the last attempt.")
    reason: str = field(doc="The cause, as one CamelCase word.")
    message: str | None = field(None, doc="The cause, in words.")
    target: str | None = field(None, doc="The address that was tried.")
    next_command: str | None = field(None, doc="A command that shows more.")


class HealthStatus(_Finding):
    """Whether the resource works for its users."""

    checks: tuple[CheckStatus, ...] | None = field(None, doc="The health checks. The worst gives the result.")
    reached: dict[str, str] | None = field(
        None,
        doc="The address that each check last reached. Its silence is a failure, and that of any other is unknown.",
    )
    refusals: tuple[RefusalStatus, ...] | None = field(None, doc="Refused logins, and when each is tried again.")


class ObjectionStatus(Model):
    """One reason why a change is not rolled out."""

    cause: str = field(doc="Why it is held, as one CamelCase word.")
    message: str = field(doc="The cause and the fix, in words.")
    fields: tuple[str, ...] | None = field(None, doc="The fields to check, such as spec.ldap.url, if they are known.")
    revision: str | None = field(
        None, doc="The value of the force-rollout annotation that forces it. Absent if it cannot be forced."
    )
    in_effect: dict[str, str] | None = field(None, doc="The settings or role assignments that stay.")

    def to_change(self) -> HeldChange:
        return HeldChange(self.cause, self.revision or "", self.message, tuple(self.fields or ()), self.in_effect)


class HeldChangeStatus(ObjectionStatus):
    """A change that is not rolled out, so that the previous settings stay in effect."""

    objections: tuple[ObjectionStatus, ...] | None = field(None, doc="The separate causes, if there are several.")

    @property
    def each(self) -> tuple[ObjectionStatus, ...]:
        return self.objections or (self,)


class RejectionStatus(ObjectionStatus):
    """Settings that have failed a test."""

    settings: str = field(doc="Identifies the tested settings.")


class GatedStatus(Protocol):
    @property
    def held_change(self) -> HeldChangeStatus | None: ...

    @property
    def rejections(self) -> tuple[RejectionStatus, ...] | None: ...


def stored_rejection(status: GatedStatus, revision: str, settings: str = "") -> HeldChange | None:
    """Return the hold of settings that have failed a test. Give `settings` if other edits change their revision."""
    settings = settings or revision
    found: list[ObjectionStatus] = [item for item in status.rejections or () if item.settings == settings]
    if status.held_change:  # a stored status may have its failed tests only there
        found += [item for item in status.held_change.each if item.revision == revision]
    if not found:
        return None

    stored = found[0].to_change()
    return stored._replace(
        revision=revision, message=stored.message.replace(stored.revision, revision), rejects=settings
    )


def health_field() -> Any:
    return field(None, doc="The result of the health checks. Ready describes only the configuration.")


def held_change_field() -> Any:
    return field(None, doc="Present while a change is held back.")


def rejections_field() -> Any:
    return field(None, doc="Settings that have failed a test. No outage, restart or other hold releases them.")


def last_handled_field() -> Any:
    return field(None, doc="The value of the moorage.internal/reconcile-at annotation at the last reconcile.")
