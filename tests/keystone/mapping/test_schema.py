"""Admission agrees with Keystone's mapping schema, apart from deliberate restrictions."""

import copy
import string
from random import Random
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from tests.keystone.mapping import generators
from tests.keystone.mapping.declared import admission_errors, backend, camel
from tests.real.ruleprocessor import RuleProcessor

from moorage.keystone.mapping.rules import keystone_rules
from moorage.keystone.mapping.schema import fault
from moorage.keystone.types.backend import KIND

pytestmark = pytest.mark.slow

BATCH = 10
ON_PURPOSE = (
    "an empty list would allow every value",
    "a placeholder is {<digits>}", "must have an id or a name", "groups needs the id or the name", "regex needs anyOneOf or notAnyOf",
    "is not a regular expression", "exactly one of id, or name with domain", "control character", "should be at least 1 chars long",
    "must have at least 1 items", "should have at least 1 items", "must match ^[A-Za-z0-9_-]+$",
    "must be of type string", "must start with HTTP_", "the project would take the domain", "list the allowed values",
    "that lists the users",
)  # fmt: skip
"""Reasons to refuse rules that Keystone would store, because they could never work, would mislead or admit anyone."""
relaxed = settings(max_examples=100, deadline=None, suppress_health_check=list(HealthCheck))

JUNK = (None, True, 3, "x", [], {}, [{}], {"x": "y"}, [3], {"name": "g"}, {"id": "i", "name": "n"}, ["a"])
MEMBERS = ("regex", "whitelist", "any_one_of", "type", "name", "id", "domain", "roles", "odd")


def broken(random: Random) -> list[Any]:
    """Rules with one random mutation: a value replaced, or a member added or removed."""
    rules = generators.rules(random)
    node: Any = rules
    while True:
        keys = list(range(len(node))) if isinstance(node, list) else list(node)
        if not keys:
            return rules
        key = random.choice(keys)
        if not isinstance(node[key], dict | list) or random.random() < 0.5:
            break
        node = node[key]
    junk = copy.deepcopy(random.choice(JUNK))
    match random.choice(("replace", "add", "drop", "add")):
        case "replace":
            node[key] = junk
        case "drop":
            del node[key]
        case _ if isinstance(node, dict):
            node[random.choice(MEMBERS)] = junk
        case _:
            node.append(junk)
    return rules


def _batch(random: Random) -> list[Any]:
    return [random.choice((generators.rules, broken))(random) for _ in range(BATCH)]


batches = generators.of_seed(_batch)


@pytest.mark.case("B34", "K14")
@relaxed
@given(batches)
def test_admitted_rules_pass_keystones_schema(real_rule_processor: RuleProcessor, cases: list[Any]) -> None:
    admitted = [obj for obj in (backend(camel(rules)) for rules in cases) if not admission_errors(obj)]
    sent = [found for obj in admitted if (found := keystone_rules(KIND.parse(obj).spec.mappings))]
    assert real_rule_processor.refusals(sent) == [None] * len(sent)


@relaxed
@given(batches)
def test_mapping_test_accepts_the_same_rules_as_keystone(real_rule_processor: RuleProcessor, cases: list[Any]) -> None:
    assert [bool(fault(rules)) for rules in cases] == [
        found is not None for found in real_rule_processor.refusals(cases)
    ]


@relaxed
@given(batches)
def test_admission_is_stricter_only_for_known_reasons(real_rule_processor: RuleProcessor, cases: list[Any]) -> None:
    refusals = real_rule_processor.refusals(cases)
    for rules, refused in zip(cases, refusals, strict=True):
        if refused is None:
            unexpected = [
                text
                for text in admission_errors(backend(camel(rules)))
                if not any(reason in text for reason in ON_PURPOSE)
            ]
            assert unexpected == [], rules


def _is_plain(text: str) -> bool:
    """Whether Python's own format strings see nothing but {<digits>} in the text."""
    try:
        parts = list(string.Formatter().parse(text))
    except ValueError:
        return False
    names = [name for _, name, _, _ in parts if name is not None]
    literal = ((before.replace("{", "{{").replace("}", "}}"), name) for before, name, _, _ in parts)
    again = "".join(before + (f"{{{name}}}" if name is not None else "") for before, name in literal)
    return again == text and all(name.isascii() and name.isdigit() for name in names)


@pytest.mark.case("K14")
@settings(max_examples=600, deadline=None)
@given(st.text(st.sampled_from("{}{}01x!:[].٣"), max_size=8))
def test_placeholders_are_parsed_like_python_format_strings(text: str) -> None:
    rules = [{"remote": [{"type": "HTTP_OIDC_SUB"}], "local": [{"user": {"name": "{0}", "email": text}}]}]
    assert (not admission_errors(backend(rules))) == _is_plain(text)
