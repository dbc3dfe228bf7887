"""The comparison that tests/installed/test_previous_release.py relies on."""

import pytest
from tests.compatibility.behavior import Result, breaks

A, B = {"name": "a", "reason": "Held"}, {"name": "b", "reason": "Held"}


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ({"message": "a"}, {"message": "b", "added": 1}, []),
        ([A], [B, A], []),
        ({"id": "1f"}, {"id": "2e"}, []),
        ({"items": [A]}, {"items": [{"name": "a"}]}, [".items[0].reason is missing"]),
        ([A], [], ["[0] is missing"]),
        ([A, B], [A, B | {"reason": "Other"}], ["[1].reason: Held became Other"]),
        ({"count": 1}, {"count": "1"}, [".count: int became str"]),
        ({"valid": True}, {"valid": False}, [".valid: True became False"]),
        ({"id": "a", "severity": "stale"}, {"id": "b", "severity": "stale"}, [".id: a became b"]),
        ({}, None, [": dict became NoneType"]),
    ],
)
def test_json_may_only_grow(old, new, expected):
    assert breaks([Result("get", 0, old)], [Result("get", 0, new)]) == [f"get: {text}" for text in expected]
