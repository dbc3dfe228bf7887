"""The reference lists every reason that appears in a golden case."""

from pathlib import Path
from types import ModuleType
from typing import Any

import pytest
import yaml

from moorage.keystone.backend import report as backend
from moorage.keystone.service import report as service

CASES = Path(__file__).parent.parent / "cases"


@pytest.mark.parametrize(("folder", "report"), [("keystone-backend", backend), ("keystone-service", service)])
def test_reasons_and_events_of_all_cases_are_listed(folder: str, report: ModuleType) -> None:
    """`REASONS` and `EVENTS` of report.py feed the reference, so they must be complete."""
    goldens = [yaml.safe_load(path.read_text()) for path in (CASES / folder).rglob("want/report.yaml")]
    conditions = {pair for golden in goldens for pair in _conditions(golden)}
    events = {line.split()[1].removesuffix(":") for golden in goldens for line in golden["events"]}
    assert conditions
    assert events
    assert {(type_, reason) for type_, reason in conditions if reason not in report.REASONS.get(type_, ())} == set()
    assert events - set(report.EVENTS) == set()


def _conditions(golden: dict[str, Any]) -> list[tuple[str, str]]:
    """Each condition's type and reason. The service's cases have a mapping of type to `Status Reason: message`."""
    conditions = golden["conditions"]
    if isinstance(conditions, dict):
        return [(type_, line.split()[1].removesuffix(":")) for type_, line in conditions.items()]
    return [(item["type"], item["reason"]) for item in conditions]
