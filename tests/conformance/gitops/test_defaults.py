"""Argo CD ignores each default that its comparison cannot predict. tests/cluster runs these rules in Argo CD."""

import json

import yaml
from tests.conformance.edits.paths import is_atomic, spec_schema

from moorage.app.systems import KINDS

from . import lua


def unpredicted_defaults(schema, path, *, in_atomic_value=False):
    """Yield a jq expression for each default inside a list or block that an apply replaces whole."""
    if in_atomic_value and "default" in schema:
        yield f"{path} | select(. == {json.dumps(schema['default'])})"

    children = {f"{path}.{name}": child for name, child in schema.get("properties", {}).items()}
    item = schema.get("items") or schema.get("additionalProperties")
    if isinstance(item, dict):
        children[f"{path}[]?"] = item

    for child_path, child in children.items():
        yield from unpredicted_defaults(child, child_path, in_atomic_value=in_atomic_value or is_atomic(schema))


def test_exactly_the_defaults_inside_atomic_values_are_ignored():
    expected = {}
    for kind in KINDS:
        if expressions := list(unpredicted_defaults(spec_schema(kind.crd()), ".spec")):
            expected[f"{lua.RULE_PREFIX}{kind.group}_{kind.kind}"] = {"jqPathExpressions": expressions}

    settings = yaml.safe_load(lua.PATCH.read_text())["data"]
    rules = {key: yaml.safe_load(text) for key, text in settings.items() if key.startswith(lua.RULE_PREFIX)}

    assert expected
    assert rules == expected
