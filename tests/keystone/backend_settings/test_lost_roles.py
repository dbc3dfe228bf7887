"""Admission, and so `lint --old` and `diff`, warns about an edit that may have lost its list of roles."""

import pytest
from tests.keystone.backend.snapshots import backend_of
from tests.keystone.roles import group

from moorage.keystone.backend.admission import _edit_warnings
from moorage.keystone.types.backend import KIND

STAFF = group("staff", "member")
EDITS = {
    "a lost list": ([STAFF], None, True),
    "a file that ends after a name": ([STAFF], [{"name": "staff"}], True),
    "an empty list": ([STAFF], [], False),
    "an empty list of roles": ([STAFF], [group("staff")], False),
    "one role that is left": ([STAFF, group("ops", "admin")], [STAFF], False),
    "no earlier role": ([{"name": "staff"}], None, False),
}


@pytest.mark.parametrize("case", [{}, {"type": "OIDC"}, {"type": "SAML"}], ids=["LDAP", "OIDC", "SAML"])
@pytest.mark.parametrize(("before", "after", "warns"), EDITS.values(), ids=EDITS)
def test_edit_with(case, before, after, warns):
    old, new = backend_of(case), backend_of(case)
    del old["status"]
    old["spec"]["groups"] = before
    new["spec"]["groups"] = after

    paths = [warning.partition(":")[0] for warning in _edit_warnings(KIND.parse(new), old)]

    assert paths == (["spec.groups"] if warns else [])


@pytest.mark.parametrize(
    ("edit", "paths"),
    [
        ({"groups": [STAFF, {"name": "ops"}]}, ["spec.groups[1]"]),
        ({"groups": [STAFF, group("ops"), {"name": "new"}]}, []),
        ({"roleOwnership": None}, ["spec.roleOwnership"]),
        ({"roleOwnership": "Assigned"}, []),
    ],
)
def test_lost_line_warns_and_a_stated_value_does_not(edit, paths):
    old = backend_of({})
    del old["status"]
    old["spec"] |= {"groups": [STAFF, group("ops", "admin")], "roleOwnership": "All"}
    new = old | {"spec": old["spec"] | edit}

    assert [warning.partition(":")[0] for warning in _edit_warnings(KIND.parse(new), old)] == paths
