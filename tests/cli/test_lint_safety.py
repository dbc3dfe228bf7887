"""Lint on unsafe options, mistyped values and edits that strand users or data.

Each file in `tests/cases/edits` has a `base` object and named cases. A case patches the base to get the `new` object
and, for an update, the `old` one, and lists the field paths of its `errors`, `warnings` and `held` edits.
"""

import re

import pytest
from tests.keystone import folders

from moorage.apiserver.patch import merge_patch
from moorage.app.offline.lint import lint_manifests
from moorage.core.edits import FORCE_ROLLOUT
from moorage.runtime.manifests.files import Manifest


def cases():
    for path in sorted((folders.CASES / "edits").iterdir()):
        content = folders.plain(path)
        yield from (pytest.param(content, case, id=f"{path.stem}-{name}") for name, case in content["cases"].items())


@pytest.mark.parametrize(("content", "case"), list(cases()))
def test_a_case_gets_its_findings(content, case):
    new = merge_patch(content["base"], {"spec": case.get("new", {})})
    old = [merge_patch(content["base"], {"spec": case["old"]})] if "old" in case else []
    parent = [merge_patch(content["parent"], {"spec": case["parent"]})] if "parent" in case else []
    for objects in ([*parent, new], [new, *parent]):
        findings = lint_manifests([Manifest(obj["kind"], 1, obj) for obj in objects], old).findings
        found = {"errors": [], "warnings": [], "held": []}
        for item in findings:
            found["held" if FORCE_ROLLOUT in item.message else f"{item.severity}s"].append(item.path)
        messages = "\n".join(item.message for item in findings)
        assert found == {name: case.get(name, []) for name in found}, messages
        assert case.get("asserts", "") in messages
        assert "hunter2" not in messages


@pytest.mark.parametrize(("content", "case"), [item for item in cases() if "held" in item.values[1]])
def test_a_forced_edit_is_no_longer_reported_as_held(content, case):
    old, new = (merge_patch(content["base"], {"spec": case[name]}) for name in ("old", "new"))

    def messages(obj):
        findings = lint_manifests([Manifest(obj["kind"], 1, obj)], [old]).findings
        return [item.message for item in findings if item.path in case["held"]]

    revision = re.search(rf"{FORCE_ROLLOUT}=([\w-]+)", messages(new)[0])[1]
    for value, held in ((revision, False), ("ids-00000000", True)):
        annotated = merge_patch(new, {"metadata": {"annotations": {FORCE_ROLLOUT: value}}})
        assert [FORCE_ROLLOUT in message for message in messages(annotated)] == [held] * len(case["held"])
