"""Tests of the suite itself: equal values get equal placeholders, and no difference is missed."""

from typing import Any

import pytest
from tests.conformance.compare import Difference, accepted_entries, compare, recorded, unused
from tests.conformance.normalise import Normaliser
from tests.conformance.play import Record, definition, failure
from tests.conformance.scenario import Case, Step, areas, fill

UID = "6f1f4c1e-0000-4000-8000-00000000000{}"


def thing(name: str, uid: int, version: str) -> dict[str, Any]:
    return {"kind": "Thing", "metadata": {"name": name, "uid": UID.format(uid), "resourceVersion": version}}


def case(**options: Any) -> Case:
    return Case("area", "case", (Step("step", options),))


def facets(real: dict[str, Any], ours: dict[str, Any], **options: Any) -> list[str]:
    return [found.facet for found in compare(case(**options), [Record("step", real)], [Record("step", ours)])]


def test_unchanged_version_keeps_its_placeholder_and_a_new_one_gets_another() -> None:
    """This distinguishes a no-op write from a real change."""
    normal = Normaliser({})
    first, same, later = (normal.tree(thing("a", 1, version)) for version in ("7", "7", "9"))
    assert first == same
    assert later["metadata"]["resourceVersion"] == "<version 2>"
    assert normal.tree(thing("b", 2, "8"))["metadata"]["resourceVersion"] == "<version 1>"


def test_uid_placeholder_names_its_object() -> None:
    normal = Normaliser({})
    normal.tree(thing("a", 1, "7"))
    assert normal.text(f"owned by {UID.format(1)}") == "owned by <uid of Thing a>"
    assert normal.tree(thing("a", 2, "8"))["metadata"]["uid"] == "<uid of Thing a, number 2>"


def test_current_times_are_masked_and_scenario_times_are_kept() -> None:
    """Scenarios use years up to 2024."""
    normal = Normaliser({})
    assert normal.text("2026-11-30T01:02:03Z") == "<time>"
    assert normal.text("2020-01-01T00:00:00.000000Z") == "2020-01-01T00:00:00.000000Z"


def test_generated_name_is_masked() -> None:
    normal = Normaliser({})
    normal.expect({"metadata": {"generateName": "web-"}})
    assert normal.text('configmaps "web-x7k2p" not found') == 'configmaps "web-<random>" not found'


def test_order_of_causes_is_ignored() -> None:
    """Go iterates over maps in random order."""
    one, two = ({"reason": "R", "message": text, "field": field} for text, field in (("m1", "a"), ("m2", "b")))
    shown = [
        failure({"message": text, "details": {"causes": causes}})
        for text, causes in (("x is invalid: [a: m1, b: m2]", [one, two]), ("x is invalid: [b: m2, a: m1]", [two, one]))
    ]
    assert shown[0] == shown[1]
    assert shown[0]["causes"] == [["a", "R"], ["b", "R"]]


def test_every_facet_is_compared_unless_the_step_excludes_it() -> None:
    real, ours = {"status": 200, "object": {"a": 1}, "warnings": ["w"]}, {"status": 200, "object": {"a": 2}}
    assert facets(real, ours) == ["object a", "warnings"]
    assert facets(real, ours, but=["object*"]) == ["warnings"]
    rows = ({"object": {"cells": [1, age]}} for age in ("6y335d", "6y336d"))
    assert facets(*rows, but=["object cells[1]"]) == []
    assert facets(real | {"status": 404}, ours) == ["status"]
    assert facets({"status": 1, "object": True}, {"status": 1, "object": 1}) == ["object"]


def test_missing_step_is_a_difference() -> None:
    assert [found.facet for found in compare(case(), [Record("step", {})], [])] == ["steps"]


def test_only_the_real_server_may_return_500() -> None:
    bad, good = {"status": 500, "message": "m"}, {"status": 400, "message": "n"}
    assert [found.accepted != "" for found in compare(case(), [Record("step", bad)], [Record("step", good)])] == [True]
    assert [found.accepted != "" for found in compare(case(), [Record("step", good)], [Record("step", bad)])] == [False]


def test_every_accepted_difference_has_a_reason() -> None:
    assert all(len(entry["because"]) > 30 for entry in accepted_entries())


def test_variables_are_substituted_and_other_dollar_signs_are_kept() -> None:
    """Strategic merge patches have keys that begin with a dollar."""
    assert fill({"$patch": "${x.y}", "${ns}": "a ${x.y} b"}, {"x": {"y": 5}, "ns": "n"}) == {"$patch": 5, "n": "a 5 b"}


def test_short_crd_form_is_expanded() -> None:
    crd = definition("g.test", {"kind": "Sea", "scope": "Cluster", "status": {}})
    assert crd["metadata"]["name"] == "seas.g.test"
    assert crd["spec"]["versions"][0]["subresources"] == {"status": {}}


def test_cases_do_not_share_namespaces() -> None:
    cases = [case for area in areas() for case in area.cases]
    assert len({case.namespace for case in cases}) == len(cases)


@pytest.mark.parametrize("area", areas(), ids=lambda area: area.name)
def test_every_case_is_recorded_step_for_step(area: Any) -> None:
    """A changed scenario must be re-recorded (`make record`) in the same commit."""
    for case in area.cases:
        assert [record.step for record in recorded(case) or []] == [step.name for step in case.steps], case.id


def test_unused_accepted_entry_is_reported() -> None:
    """This keeps stale entries out of accepted.yaml."""
    entries = accepted_entries()
    needed = [Difference("a", "c", "s", "f", "1", "2", entry["because"], at) for at, entry in enumerate(entries)]
    assert unused(needed) == []
    (left,) = unused(needed[1:])
    assert left.endswith(entries[0]["because"])


def test_order_of_managed_fields_is_ignored() -> None:
    one, two = ({"manager": "m", "operation": "Update", "subresource": name} for name in ("", "status"))
    real, ours = ({"object": {"metadata": {"managedFields": list(order)}}} for order in ((one, two), (two, one)))
    assert facets(real, ours) == []
    assert facets(real, {"object": {"metadata": {"managedFields": [one, one]}}}) != []
