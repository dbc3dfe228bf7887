"""The golden cases in tests/cases/keystone-service, by phase."""

from pathlib import Path
from typing import Any

import pytest
from tests.keystone.service import given
from tests.keystone.service.folders import cases, compare, text

from moorage.core.outcome import Outcome
from moorage.keystone.service.admission import ADMISSION
from moorage.keystone.service.decide import decide
from moorage.keystone.service.manifests import children as manifests
from moorage.keystone.service.manifests.network import network_policy
from moorage.keystone.service.plan import Plan
from moorage.keystone.service.render import base_children, bundles, desired_state, workload
from moorage.keystone.service.report import report
from moorage.keystone.types.service import KIND
from moorage.render.bundle import Bundle
from moorage.runtime.children import Project
from moorage.schema.review import Review


@pytest.mark.parametrize("folder", cases("admission"))
def test_admission(folder: Path, update_cases: bool) -> None:
    """The errors and warnings of the schema, the CEL rules and the webhook."""
    case = given.load(folder / "given.yaml")
    whole = given.completed(case["object"])
    old = given.completed(case["old"]) if "old" in case else None
    structure = KIND.structural.validate(whole, old)
    errors, warnings = [*structure.errors], [*structure.warnings]
    if not errors:
        found = KIND.structural.validate_rules(whole, old)
        errors, warnings = [*errors, *found.errors], [*warnings, *found.warnings]
        review = Review("UPDATE" if old else "CREATE", whole, old, (), given.time(given.NOW))
        verdict = ADMISSION.judge(review)
        errors, warnings = [*errors, *verdict.errors], [*warnings, *verdict.warnings]
    got = {"admitted": not errors, "errors": [error.message for error in errors], "warnings": warnings}
    compare(folder, {"verdict.yaml": text(got)}, update=update_cases)


@pytest.mark.parametrize("folder", cases("render"))
def test_render(folder: Path, update_cases: bool) -> None:
    """The configuration, the domain files and all children."""
    found = given.inputs(given.load(folder / "given.yaml"))
    keystone, desired = found.keystone, desired_state(found)
    got: dict[str, str] = {}
    if not isinstance(desired.config, Bundle):
        got["fault.yaml"] = text({"config": str(desired.config)})
    else:
        got = {name: content.decode() for name, content in desired.config.data.items() if not name.endswith(".py")}
        got |= {name: content.decode() for name, content in desired.domains.files.items()}
        got["children.yaml"] = "---\n".join(text(item) for item in _children(keystone, found, desired))
    compare(folder, got, update=update_cases)


def _children(keystone: Any, found: Any, desired: Any) -> list[Any]:
    config = desired.mounts.config
    objects = [item.manifest for item in (*base_children(keystone, desired), *workload(keystone, desired))]
    objects += [_without_data(item) for item in bundles(keystone, desired)]
    objects += [manifests.db_sync(keystone, config), manifests.bootstrap(keystone, config, "uid.7")]
    optional = (network_policy(keystone, found.backends), manifests.trust_flush(keystone, config))
    return [*objects, *(item for item in optional if item is not None)]


def _without_data(item: Project) -> Any:
    """List only the file names, because the case has the contents as separate files."""
    return {**item.manifest, "data": sorted(item.manifest["data"])}


@pytest.mark.parametrize("folder", cases("decide"))
def test_decide(folder: Path, update_cases: bool) -> None:
    """The next plan or the outcome."""
    got = _answer(decide(given.snapshot(given.load(folder / "given.yaml"))))
    compare(folder, {"answer.yaml": text(got)}, update=update_cases)


def _answer(decision: Plan | Outcome) -> Any:
    if isinstance(decision, Plan):
        return given.described(decision)
    fields = {name: getattr(decision, name) for name in ("reason", "message", "after") if hasattr(decision, name)}
    return {"outcome": type(decision).__name__, **fields}


@pytest.mark.parametrize("folder", cases("report"))
def test_report(folder: Path, update_cases: bool) -> None:
    """The conditions, status and events once the reconcile is idle."""
    state, outcome = given.settle(given.snapshot(given.load(folder / "given.yaml")))
    reported = report(state, outcome)
    got = {
        "conditions": {
            c.type: f"{c.status} {c.reason}" + (f": {c.message}" if c.message else "") for c in reported.conditions
        },
        "status": reported.status,
        "events": [f"{event.type} {event.reason}: {event.message}" for event in reported.events],
    }
    compare(folder, {"report.yaml": text(got)}, update=update_cases)
