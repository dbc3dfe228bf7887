"""One function decides whether an objection is forced, and a kind's checks run in their order."""

import pytest

from moorage.core.edits import FORCE_ROLLOUT, HeldChange, combined
from moorage.core.holds import first_hold, held_change, unless_forced, untested

IDS = HeldChange("UnsafeEdit", "ids-1", "users get new IDs")
TYPO = HeldChange("SuspectedTypo", "roles-2", "no such project")
FINAL = HeldChange("NotEmpty", "", "it has volumes")


def forcing(value):
    return {FORCE_ROLLOUT: value}


@pytest.mark.parametrize(
    ("objection", "value", "is_held"),
    [
        (IDS, "ids-1", False),
        (IDS, "roles-2_ids-1", False),
        (IDS, "ids-0", True),
        (IDS, "true", True),
        (IDS, "", True),
        (IDS._replace(needs_job=True), "ids-1", True),
        (FINAL, "", True),
        (FINAL, "_", True),
        (IDS._replace(revision="ids-1_ids-2"), "ids-1", True),
        (IDS._replace(revision="ids-1_ids-2"), "ids-2_ids-1", False),
        (IDS._replace(also_forced_by=("3-later",)), "3-later", False),
        (untested("moves-1", ""), "", True),
        (untested("moves-1", "key-2"), "key-2", False),
        (combined([IDS, TYPO]), "ids-1", True),
        (combined([IDS, TYPO]), "ids-1_roles-2", False),
        (combined([IDS, FINAL]), "ids-1", True),
    ],
)
def test_force_must_cover_the_whole_objection(objection, value, is_held):
    assert unless_forced(objection, forcing(value)) == (objection if is_held else None)


def test_nothing_is_forced_without_the_annotation():
    assert (unless_forced(IDS, None), unless_forced(None, forcing("ids-1"))) == (IDS, None)


CHECKS = (lambda _: IDS, lambda _: None, lambda facts: facts)


def test_objections_that_are_not_forced_are_joined_in_order():
    assert held_change(CHECKS, [TYPO, FINAL], None).each == (IDS, TYPO, FINAL)
    assert held_change(CHECKS, [TYPO, FINAL], forcing("roles-2")).each == (IDS, FINAL)
    assert held_change(CHECKS, [], forcing("ids-1")) is None


def test_first_hold_skips_a_forced_objection():
    assert first_hold(CHECKS, [TYPO], None) == IDS
    assert first_hold(CHECKS, [TYPO], forcing("ids-1")) == TYPO
    assert first_hold(CHECKS, [], forcing("ids-1")) is None
