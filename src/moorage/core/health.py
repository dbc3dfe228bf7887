"""Derive the verdict on whether a resource works for its users. Ready only describes its configuration.

A controller reports the checks that it ran. The reconciler stores the verdict in `status.health`, from which the
commands, the GitOps health checks and the metrics all read it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from enum import Enum, StrEnum, auto
from typing import Any, Final

from .meta import JsonObject, status_of

PROBE_AT: Final = "moorage.internal/probe-at"
"""Annotation whose change repeats a resource's probes at once, even during a backoff."""
PROBE_PENDING: Final = "ProbePending"
NOT_CHECKED: Final = "NotChecked"
CHECKS_PASS: Final = "ChecksPass"  # noqa: S105


class Verdict(StrEnum):
    WORKING = "Working"
    FAILING = "Failing"
    UNKNOWN = "Unknown"


class Result(Enum):
    PASSED = auto()
    FAILED = auto()
    """A definite refusal or error, which users get too."""
    UNREACHABLE = auto()
    """No usable response. The operator's network may differ, so this fails only a target that it reached before."""
    PENDING = auto()
    """The result is due shortly, and `moorage wait` waits for it."""
    UNTESTABLE = auto()
    """There is no way to tell, or the response was unclear."""


@dataclass(frozen=True, slots=True)
class Check:
    """One thing that users need. Its text is stored, so it has no secret and stays the same while the state does.

    Args:
        name: unique within a resource, such as Directory.
        target: the address that was tried. Having reached another address says nothing about this one.
        next_command: what to run if the check does not pass. The default shows the resource's tree.
        may_lock: a password was refused, or may have been, so that frequent repeats could lock its account.
        retry_after: seconds for which the server has asked not to be probed again.
        keeps_force: the user must remove the annotation that forced a change, to confirm a repair.
    """

    name: str
    result: Result
    reason: str
    message: str = ""
    target: str = ""
    next_command: str = ""
    may_lock: bool = field(default=False, compare=False)
    retry_after: float | None = field(default=None, compare=False)
    keeps_force: bool = field(default=False, compare=False)

    @property
    def passed(self) -> bool:
        return self.result is Result.PASSED

    @property
    def fails(self) -> bool:
        return self.result in (Result.FAILED, Result.UNREACHABLE)


def pending(name: str, target: str = "") -> Check:
    return Check(name, Result.PENDING, PROBE_PENDING, f"the check {name} has no result yet", target)


@dataclass(frozen=True, slots=True)
class Health:
    """A resource's stored verdict."""

    verdict: Verdict = Verdict.UNKNOWN
    reason: str = NOT_CHECKED
    message: str = ""
    next_command: str = ""

    @property
    def is_failing(self) -> bool:
        return self.verdict is Verdict.FAILING

    @property
    def has_cause(self) -> bool:
        """Whether a check explains why the resource is not known to work."""
        return self.verdict is not Verdict.WORKING and self.reason != NOT_CHECKED

    @property
    def blocks_success(self) -> bool:
        """Whether a wait must go on. Any other unknown verdict fails nothing."""
        return self.is_failing or self.reason == PROBE_PENDING

    def to_wire(self) -> JsonObject:
        wire = {"verdict": self.verdict.value, "reason": self.reason, "message": self.message}
        return wire | ({"nextCommand": self.next_command} if self.next_command else {})


def health_of(obj: Mapping[str, Any]) -> Health:
    """Read a resource's verdict, which is unknown until an operator stores one."""
    stored = status_of(obj).get("health")
    return _from_wire(stored) if stored else Health()


def _from_wire(stored: Mapping[str, Any]) -> Health:
    return Health(
        Verdict(stored["verdict"]), stored["reason"], stored.get("message", ""), stored.get("nextCommand", "")
    )


def health_status(checks: Sequence[Check], stored: JsonObject, *, changed: bool, next_command: str) -> JsonObject:
    """Build `status.health`. With `changed`, the stored results describe other settings."""
    before = {item["name"]: item for item in stored.get("checks") or ()}
    entries = [_entry(check, before.get(check.name, {}), changed=changed) for check in checks]

    # A check that did not run this time must still know that its target was reached.
    reached = dict(stored.get("reached") or {})
    reached |= {check.name: check.target for check in checks if check.result in (Result.PASSED, Result.FAILED)}
    for check, entry in zip(checks, entries, strict=True):
        if check.result is Result.UNREACHABLE and reached.get(check.name) == check.target:
            entry["verdict"] = Verdict.FAILING.value

    status = _summary([_from_wire(entry) for entry in entries], next_command).to_wire()
    return status | ({"checks": entries} if entries else {}) | ({"reached": reached} if reached else {})


def _entry(check: Check, before: JsonObject, *, changed: bool) -> JsonObject:
    if check.result is Result.PENDING and before and not changed:
        return before  # so that a restart of the operator changes no verdict

    verdict = {Result.PASSED: Verdict.WORKING, Result.FAILED: Verdict.FAILING}.get(check.result, Verdict.UNKNOWN)
    reason = PROBE_PENDING if check.result is Result.PENDING else check.reason
    next_command = "" if check.passed else check.next_command
    return {"name": check.name, **Health(verdict, reason, check.message, next_command).to_wire()}


def _summary(found: Sequence[Health], next_command: str) -> Health:
    """Summarize several health results as one. The first of the worst results decides."""
    if not found:
        return Health(Verdict.UNKNOWN, NOT_CHECKED, "nothing can be checked in the resource's state", next_command)

    unmet = [item for item in found if item.verdict is not Verdict.WORKING]
    if not unmet:
        return Health(Verdict.WORKING, CHECKS_PASS, "; ".join(item.message for item in found if item.message))

    worst = max(unmet, key=lambda item: (item.is_failing, item.blocks_success))
    return Health(worst.verdict, worst.reason, worst.message, worst.next_command or next_command)


@dataclass(frozen=True, slots=True)
class Refusal:
    """`requests` has the values of the probe-at annotation that were answered. Each new one permits an attempt."""

    cause: Check
    count: int
    retry_at: datetime
    requests: frozenset[str]
