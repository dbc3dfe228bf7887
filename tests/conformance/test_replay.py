"""The embedded server's responses match the real server's recorded ones. Does not need Go."""

import json
from collections.abc import Callable
from dataclasses import asdict

import pytest
from tests.conformance.compare import compare, recorded
from tests.conformance.conftest import PLAYED, PROPERTY
from tests.conformance.play import KUBECTL, Target, transcript
from tests.conformance.scenario import Case, areas

CASES = [case for area in areas() for case in area.cases]


@pytest.mark.acceptance
@pytest.mark.parametrize("case", CASES, ids=[case.id for case in CASES])
def test_embedded_server_responds_as_recorded(
    case: Case, ours: Target, record_property: Callable[[str, object], None]
) -> None:
    """Only the differences in accepted.yaml are allowed."""
    if any("kubectl" in step.options for step in case.steps) and not KUBECTL.exists():
        pytest.skip("kubectl is not on this machine")

    expected = recorded(case)
    assert expected, f"{case.id} has never been recorded; run `make record`"
    found = compare(case, expected, transcript(case, ours))
    for difference in found:
        record_property(PROPERTY, json.dumps(asdict(difference)))
    unexplained = [difference for difference in found if not difference.accepted]
    record_property(PLAYED, case.id)
    assert not unexplained, f"{len(unexplained)} unexplained differences, see the table at the end"
