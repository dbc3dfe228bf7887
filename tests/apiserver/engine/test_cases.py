"""The engine produces the same object or error as kube-apiserver for each recorded request."""

import json
from typing import Any

import pytest

from .pipeline import CASES, Engine, Kinds, Refused, comparable, location


def steps() -> list[Any]:
    found = []
    for file in sorted(CASES.glob("*.json")):
        kinds = Kinds()
        stored: dict[str, Any] = {}
        for number, step in enumerate(json.loads(file.read_text())):
            where = location(step["do"].split(" ", 1)[1])[0]
            response = step["answer"]
            created = step["do"].startswith("POST")
            old = None if created else stored.get(where)
            if (
                step.get("check", True)
                and not where.endswith("/scale")
                and not step["do"].startswith(("GET", "TABLE", "DELETE"))
            ):
                found.append(pytest.param(kinds, step, old, id=f"{file.stem}-{number}"))
            if step["code"] < 300 and "metadata" in response and response.get("kind") != "Scale":
                key = f"{where}/{response['metadata']['name']}" if created else where
                stored[key] = response
                if response.get("kind") == "CustomResourceDefinition":
                    kinds.crds[response["spec"]["group"], response["spec"]["names"]["plural"]] = response
    return found


def comparable_causes(causes: Any) -> list[tuple[str, str, str]]:
    """Causes without values of objects, which Kubernetes prints as Go structs."""
    rows = ((cause["field"], cause["reason"], cause["message"]) for cause in causes)
    return sorted(
        (field, reason, "" if "{" in message or "uid-" in message else message) for field, reason, message in rows
    )


def same_refusal(refused: Refused, step: Any) -> bool:
    """Compare causes for a validation error, and messages for any other error."""
    response = step["answer"]
    if refused.causes:
        return comparable_causes(refused.causes) == comparable_causes(response["details"]["causes"])
    return bool(str(refused) == step.get("ours", response["message"]))


def outcome(kinds: Kinds, step: Any, old: Any) -> Any:
    """Return the resulting object, or the error."""
    try:
        return Engine(kinds, step, old).run()
    except Refused as refused:
        return refused


@pytest.mark.parametrize(("kinds", "step", "old"), steps())
def test_step_matches_the_recorded_response(kinds: Kinds, step: Any, old: Any) -> None:
    got = outcome(kinds, step, old)
    if step.get("differs"):
        assert (step["code"] >= 400) != isinstance(got, Refused), "a declared difference is none any more"
    elif isinstance(got, Refused):
        assert step["code"] >= 400, got
        assert same_refusal(got, step), (str(got), got.causes)
    else:
        assert step["code"] < 300, step["answer"]["message"]
        assert comparable(got) == comparable(step["answer"])
