"""No cause of a backend's hold is missing from its list of checks, which would keep it out of the status."""

from moorage.core.edits import HeldChange, combined
from moorage.core.holds import objections
from moorage.keystone.backend.holds import SETTINGS_CHECKS, Facts
from moorage.keystone.backend_settings import causes

OF_SINGLE_WRITES = {*causes.TYPOS, causes.REMOVES_ASSIGNMENTS, causes.REVOKES_ROLES}
NO_OBJECTIONS = {*causes.PENDING, causes.CHANGE_HELD_BACK, causes.PROVIDER_GATE, causes.ID_CHANGE_FORCED}


def test_each_cause_of_the_settings_has_exactly_one_check():
    named = {value for name, value in vars(causes).items() if name.isupper() and isinstance(value, str)}
    expected = sorted(named - OF_SINGLE_WRITES - NO_OBJECTIONS)
    facts = Facts(None, combined(HeldChange(cause, "", "") for cause in expected))

    assert sorted(item.cause for item in objections(SETTINGS_CHECKS, facts)) == expected
