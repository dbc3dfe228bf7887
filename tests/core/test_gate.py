"""The table "The decision" of the reference on held changes, and how long a rejection is stored."""

from itertools import product

import pytest

from moorage.core.edits import HeldChange
from moorage.core.gate import Decision, decide, rejections_after
from moorage.core.health import Result

PASSED, FAILED, UNREACHABLE = Result.PASSED, Result.FAILED, Result.UNREACHABLE
PENDING, UNTESTABLE = Result.PENDING, Result.UNTESTABLE
ANY = tuple(Result)
BOTH = (False, True)
ROLL_OUT, WAIT, HOLD = Decision.ROLL_OUT, Decision.WAIT, Decision.HOLD


def row(declared, served, expected, *, was_rejected=(False,), is_rotation=(False,), has_passed=BOTH):
    """Each argument lists the values to which the row applies."""
    return [*product(declared, served, was_rejected, is_rotation, has_passed)], expected


DECISIONS = {
    "settings that pass": row([PASSED], ANY, ROLL_OUT, was_rejected=BOTH),
    "a fault that the edit causes": row([FAILED, UNREACHABLE], [PASSED, UNTESTABLE], HOLD),
    "settings that were rejected": row([FAILED, UNREACHABLE, PENDING, UNTESTABLE], ANY, HOLD, was_rejected=[True]),
    "a possible repair": row([FAILED, UNREACHABLE, PENDING, UNTESTABLE], [FAILED, UNREACHABLE], ROLL_OUT),
    "a rotation that may end a lockout": row(ANY, ANY, ROLL_OUT, was_rejected=BOTH, is_rotation=[True]),
    "an unclear response": row([UNTESTABLE], [PASSED, PENDING, UNTESTABLE], WAIT, has_passed=[True]),
    "settings that cannot be tested": row([UNTESTABLE], ANY, ROLL_OUT, has_passed=[False]),
    "an unfinished test of the declared settings": row([PENDING], [PASSED, PENDING, UNTESTABLE], WAIT),
    "an unfinished test of the running settings": row([FAILED, UNREACHABLE], [PENDING], WAIT),
}


@pytest.mark.parametrize(("inputs", "expected"), DECISIONS.values(), ids=DECISIONS)
def test_decision(inputs, expected):
    for declared, served, was_rejected, is_rotation, has_passed in inputs:
        found = decide(served, declared, was_rejected=was_rejected, is_rotation=is_rotation, has_passed=has_passed)
        assert found is expected, (declared, served, was_rejected, is_rotation, has_passed)


def test_table_covers_every_input():
    covered = {item for inputs, _ in DECISIONS.values() for item in inputs}

    assert covered == set(product(ANY, ANY, BOTH, BOTH, BOTH))


def test_an_edit_is_no_rotation_and_has_no_history_unless_the_caller_says_so():
    assert decide(PASSED, FAILED, was_rejected=False) is HOLD
    assert decide(PASSED, UNTESTABLE, was_rejected=False) is ROLL_OUT


def rejects(cause, settings):
    return HeldChange(cause, "revision", "refused", rejects=settings)


WAITING = HeldChange("Pending", "", "being tested")
SEVERAL = WAITING._replace(objections=(WAITING, rejects("Broker", "b"), rejects("Cache", "c")))
REJECTIONS = {
    "another fault keeps the settings from being tested": (None, False, {"Database": "a"}),
    "everything declared is in effect": (None, True, {}),
    "a test is running": (WAITING, False, {"Database": "a"}),
    "other settings are rejected for the same cause": (rejects("Database", "b"), False, {"Database": "b"}),
    "other settings are rejected for another cause": (rejects("Broker", "b"), False, {"Database": "a", "Broker": "b"}),
    "several objections": (SEVERAL, False, {"Database": "a", "Broker": "b", "Cache": "c"}),
}


@pytest.mark.parametrize(("held", "is_ready", "expected"), REJECTIONS.values(), ids=REJECTIONS)
def test_rejection_is_stored_until_the_resource_is_ready(held, is_ready, expected):
    stored = rejections_after([], rejects("Database", "a"), is_ready=False)

    after = rejections_after(stored, held, is_ready=is_ready)

    assert sorted((item["cause"], item["settings"]) for item in after) == sorted(expected.items())
