"""Generate a kind's reference page: an example, one block per field, conditions, events and printed columns."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from moorage.app.explain import type_name
from moorage.app.starters import starter_file
from moorage.app.systems import SYSTEMS
from moorage.core.pause import PAUSED
from moorage.runtime.reconciler import OUTDATED, UNPARSEABLE

NOTES = Path(__file__).with_name("reference_notes")
"""Handwritten sections that end the page of the same name. Their links are relative to docs/reference."""
_BOUNDS = {
    "minLength": "minimum length",
    "maxLength": "maximum length",
    "minimum": "minimum",
    "maximum": "maximum",
    "minItems": "minimum items",
    "maxItems": "maximum items",
    "maxProperties": "maximum entries",
    "format": "format",
}
_CODE_OR_MARKUP = re.compile(r"(`[^`]*`)|([<*])")


def page(kind: Any) -> Iterator[str]:
    schema = kind.schema()
    yield f"# {kind.kind}\n"
    yield f"{_text(kind.doc)}\n"
    yield "## Example\n"
    yield f"```yaml\n{_example(kind)}\n```\n"
    yield f"`moorage init {kind.kind}` prints this, with any Secrets that it needs. The resource is namespaced, and its plural is `{kind.plural}`.\n"
    for part in ("spec", "status"):
        node = schema["properties"][part]
        yield f"## {part.title()}\n"
        if rules := [*(_rules(schema) if part == "spec" else ()), *_rules(node)]:
            yield "\n".join(rules) + "\n"
        yield from _fields(node, part)
    system = next(system for system in SYSTEMS if kind.kind in system.folders)
    yield from _reasons_and_events(system.module(kind.kind, "report"))
    yield "## Printed columns\n"
    yield from (f"- {column.name}: `{column.json_path}`" for column in kind.columns)

    notes = NOTES / f"{kind.kind.lower()}.md"
    if notes.exists():
        yield f"\n{notes.read_text()}"


def _example(kind: Any) -> str:
    _, manifests = starter_file(kind.kind, None, None)
    documents = re.split(r"(?m)^---\n", manifests)
    return next(document for document in documents if f"\nkind: {kind.kind}\n" in document).strip()


def _fields(node: dict[str, Any], path: str) -> Iterator[str]:
    """Describe each field. Only the top-level ones get the heading level that the table of contents lists."""
    for name, child in (node.get("properties") or {}).items():
        items = child.get("items") or {}
        facts = [type_name(child), *(["**required**"] if name in node.get("required", ()) else [])]
        if "default" in child:
            facts.append(f"default `{json.dumps(child['default'])}`")
        yield f"{'####' if '.' in path else '###'} `{path}.{name}`\n"
        yield f"{', '.join(facts)}\n"
        yield f"{_text(child.get('description', ''))}\n"
        limits = [*_limits(child, ""), *_limits(items, " (each item)"), *_rules(child), *_rules(items)]
        if limits:
            yield "\n".join(limits) + "\n"
        yield from _fields(items or child, f"{path}.{name}{'[]' if items else ''}")


def _limits(node: dict[str, Any], scope: str) -> Iterator[str]:
    if "enum" in node:
        yield f"- One of{scope}: {', '.join(f'`{json.dumps(value)}`' for value in node['enum'])}"
    if bounds := [f"{label} {node[name]}" for name, label in _BOUNDS.items() if name in node]:
        yield f"- Limits{scope}: {', '.join(bounds)}"
    if "pattern" in node:
        yield f"- Pattern{scope}: `{node['pattern']}`"


def _rules(node: dict[str, Any]) -> Iterator[str]:
    """List the API server's validation rules by their messages. The CRD has the expressions."""
    for rule in node.get("x-kubernetes-validations") or ():
        yield f"- Rule: {_text(rule['message'])}" if "message" in rule else f"- Rule: `{rule['rule']}`"


def _text(text: str) -> str:
    """Escape `<name>` and `*`, which Markdown would take for a tag and for emphasis."""
    return _CODE_OR_MARKUP.sub(lambda match: match[1] or {"<": "&lt;", "*": r"\*"}[match[2]], " ".join(text.split()))


def _reasons_and_events(report: Any) -> Iterator[str]:
    """List the reasons and events that the kind's report.py declares."""
    yield "## Conditions\n"
    for type_, declared in report.REASONS.items():
        reasons = dict.fromkeys((*declared, PAUSED, UNPARSEABLE) if type_ == "Ready" else declared)
        yield f"- **{type_}:** {', '.join(f'`{reason}`' for reason in reasons)}"
    yield "\n## Events\n"
    yield ", ".join(f"`{event}`" for event in dict.fromkeys((*report.EVENTS, PAUSED, OUTDATED, UNPARSEABLE))) + "\n"
