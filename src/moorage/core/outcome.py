"""The outcomes of a reconcile. Exceptions are reserved for bugs and transport errors."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Done:
    """The desired state is reached. Reconcile again on a change, at the resync, or in `after` seconds."""

    after: float | None = None


@dataclass(frozen=True, slots=True)
class Waiting:
    """Something else must happen first. Reconcile again on a watch event, or in `after` seconds.

    With `keep`, the cause is transient, so a condition that is True stays True.
    """

    reason: str
    message: str = ""
    after: float | None = None
    keep: bool = False


@dataclass(frozen=True, slots=True)
class Stalled:
    """A user must fix this, and the message says how. Reconcile again only on a change or at the resync."""

    reason: str
    message: str


@dataclass(frozen=True, slots=True)
class Failed:
    """An attempt failed and is retried with backoff. `keep` is as in Waiting."""

    reason: str
    message: str
    keep: bool = False


Outcome = Done | Waiting | Stalled | Failed
