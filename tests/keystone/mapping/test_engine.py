"""The engine matches Keystone's RuleProcessor, apart from the order of sets."""

import json
from collections import Counter
from random import Random
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from tests.keystone.mapping import generators
from tests.real.ruleprocessor import RuleProcessor

from moorage.keystone.mapping.engine import Mapped, process

EXAMPLES, CLAIMS = 3000, 7
"""3,000 lists of rules with 7 sets of claims each."""
RAISED = {"ValidationError": "Invalid", "SchemaValidationError": "Invalid", "DirectMappingError": "OutOfRange"}


def keystone_result(answer: dict[str, Any]) -> Any:
    """RuleProcessor's result in a comparable form."""
    if "raised" in answer:
        if answer["raised"] == "ValidationError" and answer["text"].startswith("Could not map any"):
            return "Unmatched"
        return RAISED.get(answer["raised"], "Unusable")
    return _plain(answer["user"], answer["group_ids"], answer["group_names"], answer["projects"])


def engine_result(found: Mapped) -> Any:
    """The engine's result in the same form."""
    if found.failure:
        return found.failure.kind
    return _plain(found.user, found.group_ids, found.group_names, found.projects)


def _plain(user: Any, ids: Any, names: Any, projects: Any) -> list[Any]:
    return json.loads(json.dumps([user, sorted(ids, key=repr), names, projects], default=repr))  # type: ignore[no-any-return]


def claim_sets(random: Random) -> list[Any]:
    """Sets of claims for one list of rules."""
    return [generators.claims(random) for _ in range(CLAIMS)]


@pytest.mark.timeout(1800)
@settings(max_examples=EXAMPLES, deadline=None, suppress_health_check=list(HealthCheck))
@given(generators.of_seed(generators.rules), generators.of_seed(claim_sets))
def test_engine_matches_keystone_on_generated_cases(
    real_rule_processor: RuleProcessor, rules: Any, claims: list[Any]
) -> None:
    answers = real_rule_processor.process([(rules, item) for item in claims])
    for item, answer in zip(claims, answers, strict=True):
        assert engine_result(process(rules, item)) == keystone_result(answer), item


def test_engine_matches_keystone_with_schema_3(real_rule_processor: RuleProcessor) -> None:
    lab = {"name": "lab", "roles": [{"name": "member"}]}
    values = [[], [lab], [lab | {"domain": {"id": "d"}}], [lab | {"name": "a;b"}], [{"name": "lab"}], lab, None]
    texts = [*map(json.dumps, values), "lab", ""]
    random = Random(3)

    cases = []
    for _ in range(1500):
        rules = json.loads(json.dumps(generators.rules(random)))
        local = {"projects_json": random.choice(["{0}", "{0}", "0", "{0}x", "{1}", "x"])}
        local |= random.choice([{}, {"projects": [lab]}, {"domain": {"name": "corp"}}])
        rules.insert(random.randint(0, len(rules)), {"remote": [{"type": "PROJECTS"}], "local": [local]})
        cases.append((rules, generators.claims(random) | {"PROJECTS": random.choice(texts)}, "3.0"))

    for (rules, claims, _), answer in zip(cases, real_rule_processor.process(cases), strict=True):
        assert engine_result(process(rules, claims, schema_2=True)) == keystone_result(answer), (rules, claims)


def test_generated_cases_cover_success_and_every_failure() -> None:
    kinds: Counter[str] = Counter()

    @settings(max_examples=150, deadline=None, suppress_health_check=list(HealthCheck), database=None, derandomize=True)
    @given(generators.of_seed(generators.rules), generators.of_seed(claim_sets))
    def count(rules: Any, claims: list[Any]) -> None:
        for item in claims:
            failure = process(rules, item).failure
            kinds[failure.kind if failure else "mapped"] += 1

    count()
    assert set(kinds) == {"mapped", "Unmatched", "OutOfRange", "Invalid", "Unusable"}
    assert kinds["mapped"] > 0.15 * kinds.total()
