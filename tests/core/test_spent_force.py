"""A force by the command ends only once a later edit has rolled out."""

import pytest

from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.spent_force import FORCED_AT, force_annotations, is_force_spent

FORCED = force_annotations({"metadata": {"generation": 3}}, "roles-1")


def resource(*, annotations=FORCED, generation=4, observed=4, ready="True", held=None):
    found = [{"type": "Ready", "status": ready, "reason": "Some", "message": ""}] if ready else []
    status = {"observedGeneration": observed, "conditions": found} | ({"heldChange": held} if held else {})
    return {"metadata": {"generation": generation, "annotations": annotations}, "status": status}


CASES = {
    "later edit has rolled out": (resource(), True),
    "restored with a new generation": (resource(generation=1, observed=1), True),
    "forced edit itself": (resource(generation=3, observed=3), False),
    "later edit is not reconciled": (resource(observed=3), False),
    "later edit is not Ready": (resource(ready="False"), False),
    "no conditions": (resource(ready=None), False),
    "later edit is held": (resource(held={"cause": "UnsafeEdit", "message": "held"}), False),
    "no force": (resource(annotations={}), False),
    "written by the user": (resource(annotations={FORCE_ROLLOUT: "roles-1"}), False),
    "replaced by the user": (resource(annotations=FORCED | {FORCE_ROLLOUT: "roles-2"}), False),
    "removed by the user": (resource(annotations={FORCED_AT: FORCED[FORCED_AT]}), False),
}


def test_command_records_the_generation_that_it_forces():
    assert force_annotations(resource(), "ids-2") == {FORCE_ROLLOUT: "ids-2", FORCED_AT: "4/ids-2"}


@pytest.mark.parametrize(("obj", "is_spent"), CASES.values(), ids=CASES)
def test_force_is_spent(obj, is_spent):
    assert is_force_spent(obj) is is_spent
