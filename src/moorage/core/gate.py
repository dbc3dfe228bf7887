"""Decide whether tested settings replace those in effect, and keep every rejection."""

from collections.abc import Sequence
from enum import Enum, auto

from .edits import HeldChange
from .health import Result
from .meta import JsonObject


class Decision(Enum):
    ROLL_OUT = auto()
    WAIT = auto()
    HOLD = auto()
    """The settings are rejected, and the status must store that."""


def decide(
    in_effect: Result, declared: Result, *, was_rejected: bool, is_rotation: bool = False, has_passed: bool = False
) -> Decision:
    """Compare the tests of the settings in effect and of the declared ones.

    `is_rotation` means that the server refuses both a new credential and the one in effect. The old one may have locked
    the account, so keeping it protects nothing.

    `has_passed` means that the settings in effect pass, or passed when they were last tested. An inconclusive test of
    the declared ones is then worth repeating.
    """
    if declared is Result.PASSED or is_rotation:
        return Decision.ROLL_OUT
    if was_rejected:
        return Decision.HOLD  # an outage does not make a typo right
    if declared is Result.UNTESTABLE and not has_passed:
        return Decision.ROLL_OUT
    if in_effect in (Result.FAILED, Result.UNREACHABLE):
        return Decision.ROLL_OUT  # it may be the repair
    if Result.PENDING in (in_effect, declared) or declared is Result.UNTESTABLE:
        return Decision.WAIT
    return Decision.HOLD


def rejections_after(stored: Sequence[JsonObject], held: HeldChange | None, *, is_ready: bool) -> list[JsonObject]:
    """Build `status.rejections`.

    Another fault can keep rejected settings from being tested, so a rejection outlasts its hold. It is dropped once
    everything declared is in effect, or other settings are rejected for the same cause.
    """
    if held is None:
        return [] if is_ready else [*stored]

    by_cause = {item["cause"]: item for item in stored}
    for objection in held.each:
        if objection.rejects:
            by_cause[objection.cause] = {**objection.to_wire(), "settings": objection.rejects}

    return [*by_cause.values()]
