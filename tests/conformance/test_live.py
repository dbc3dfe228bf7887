"""Run each area against both servers and re-record the real server's responses."""

import json
from collections.abc import Callable
from dataclasses import asdict

import pytest
from tests.conformance.compare import Difference, compare, record
from tests.conformance.conftest import PLAYED, PROPERTY
from tests.conformance.play import Record, Target, transcript
from tests.conformance.scenario import Area, areas

pytestmark = [pytest.mark.conformance, pytest.mark.record, pytest.mark.e2e, pytest.mark.timeout(900)]
AREAS = areas()


@pytest.mark.parametrize("area", AREAS, ids=[area.name for area in AREAS])
def test_both_servers_respond_alike(
    area: Area, real: Target, ours: Target, record_property: Callable[[str, object], None]
) -> None:
    """Run an area's cases on both servers and update the recording."""
    expected: dict[str, list[Record]] = {}
    found: list[Difference] = []
    for case in area.cases:
        expected[case.name] = transcript(case, real)
        found += compare(case, expected[case.name], transcript(case, ours))
        record_property(PLAYED, case.id)
    record(area.name, expected)
    for difference in found:
        record_property(PROPERTY, json.dumps(asdict(difference)))
    unexplained = [difference for difference in found if not difference.accepted]
    assert not unexplained, f"{len(unexplained)} unexplained differences, see the table at the end"
