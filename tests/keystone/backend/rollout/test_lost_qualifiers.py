"""A role assignment that loses a line is held, and keeps its previous meaning. tests/guarantees has real logins."""

import pytest
from tests.keystone.backend.harness import backend

from moorage.core.edits import FORCE_ROLLOUT
from moorage.keystone.backend.rollout.identity_gate import gate
from moorage.keystone.backend_settings.compare.lost_qualifiers import restore_qualifiers
from moorage.keystone.delivery.records.accepted import record
from moorage.keystone.roles.assignments import assignments_of
from moorage.keystone.types.backend import KIND

WEB = {"role": "member", "project": {"name": "web"}}
INHERITED = WEB | {"inherited": True}


def in_domain(name):
    return {"role": "member", "project": {"name": "web", "domainName": name}}


def declared(items, field="extraRoleAssignments", previous=None, annotations=None):
    obj = backend("corp", "corp")
    obj["metadata"]["annotations"] = annotations or {}
    obj["spec"]["groups"] = [{"name": "first", "roleAssignments": [WEB]}, {"name": "staff", field: items}]
    if previous is not None:
        obj["status"] = {"accepted": record(previous).model_dump(by_alias=True, exclude_none=True, mode="json")}
    return KIND.parse(obj)


@pytest.mark.parametrize(
    ("field", "old", "lost"),
    [
        ("extraRoleAssignments", INHERITED, ["inherited"]),
        ("extraRoleAssignments", WEB | {"roleDomain": "corp"}, ["roleDomain"]),
        ("extraRoleAssignments", in_domain("Default") | {"inherited": True}, ["inherited", "project.domainName"]),
        ("roleAssignments", in_domain("Default"), ["project.domainName"]),
    ],
)
def test_lost_line_is_held_until_forced_and_delays_no_removal(field, old, lost):
    previous = declared([WEB | {"role": "reader"}, old], field)

    gated = gate(declared([WEB], field, previous))
    assert list(gated.held.fields) == [f"spec.groups[1].{field}[0].{name}" for name in lost]
    assert assignments_of(gated.backend.spec) == assignments_of(declared([old], field).spec)

    forced = gate(declared([WEB], field, previous, {FORCE_ROLLOUT: gated.held.revision}))
    assert forced.held is None
    assert assignments_of(forced.backend.spec) == assignments_of(declared([WEB], field).spec)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ([INHERITED], [WEB | {"inherited": False}]),
        ([in_domain("Default")], [in_domain("corp")]),
        ([WEB | {"inherited": False}], [WEB]),
        ([in_domain("corp")], [WEB]),
        ([INHERITED], [INHERITED, WEB]),
        ([INHERITED, WEB], [WEB]),
        ([INHERITED], [WEB | {"role": "reader"}]),
        ([INHERITED], []),
        ([], [WEB]),
    ],
)
def test_stated_and_unrelated_edits_are_not_held(old, new):
    assert gate(declared(new, previous=declared(old))).held is None


def test_other_groups_and_entries_are_kept_as_declared():
    def spec(*groups):
        obj = backend("corp", "corp")
        obj["spec"]["groups"] = list(groups) or None
        return KIND.parse(obj).spec

    def staff(item):
        return {"name": "staff", "extraRoleAssignments": [item, WEB | {"role": "reader"}]}

    added, later = {"name": "added"}, {"name": "later", "roleAssignments": [WEB]}
    old = spec(staff(INHERITED), later, {"name": "changed", "roleAssignments": [WEB]})
    changed = {"name": "changed", "extraRoleAssignments": [WEB]}

    restored = restore_qualifiers(old, spec(added, staff(WEB), later, changed))
    assert restored.groups == spec(added, staff(INHERITED), later, changed).groups
    assert [edit.path for edit in restored.edits] == ["spec.groups[1].extraRoleAssignments[0].inherited"]

    assert restore_qualifiers(old, spec()) == (None, [])
    assert restore_qualifiers(spec(), old) == (old.groups, [])
