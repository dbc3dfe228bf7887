"""Generate a kind's reference page: an example, one table per object, conditions, events and printed columns."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

from moorage.app.explain import find, type_name
from moorage.app.starters import starter_file
from moorage.app.systems import KINDS, SYSTEMS
from moorage.core.pause import PAUSED
from moorage.runtime.reconciler import OUTDATED, UNPARSEABLE

NOTES = Path(__file__).with_name("reference_notes")
"""Handwritten sections that end the page of the same name. Their links are relative to docs/reference."""
COMMON_PAGE = "common-fields.md"
_COMMON = {
    "Secret reference": "spec.adminCredential.applicationCredentialSecretRef",
    "Password reference": "spec.adminCredential.passwordSecretRef",
    "CA bundle reference": "spec.caBundleSecretRef",
    "Condition": "status.conditions",
}
"""The objects on COMMON_PAGE, each with a field of ExternalKeystone that has its schema."""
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

    links = {_shape(node): f"{COMMON_PAGE}#{_anchor(title)}" for title, node in _common_objects().items()}
    for part in ("spec", "status"):
        node = schema["properties"][part]
        yield f"## {part.title()}\n"
        if rules := [*(_rules(schema) if part == "spec" else ()), *_rules(node)]:
            yield "".join(f"- {rule}\n" for rule in rules)
        yield from _fields(node, part, links)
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


def common_page() -> Iterator[str]:
    yield "# Common fields\n"
    yield "These objects have the same fields wherever a resource's page links to them.\n"
    for title, node in _common_objects().items():
        yield f"## {title}\n"
        yield from _fields(node, title, {})


@cache
def _common_objects() -> dict[str, dict[str, Any]]:
    kind = next(kind for kind in KINDS if kind.kind == "ExternalKeystone")
    return {title: _element(find(kind.kind, kind.schema(), path.split(".")).node) for title, path in _COMMON.items()}


def _fields(node: dict[str, Any], path: str, links: dict[str, str]) -> Iterator[str]:
    """Describe an object, and then the objects in it. `links` locates the table of each shape, so that none repeats."""
    nested = {}
    yield "| Field | Type | Description |\n|---|---|---|"
    for name, child in node["properties"].items():
        shape = _shape(_element(child))
        if shape and shape not in links:
            child_path = f"{path}.{name}{'[]' if 'items' in child else ''}"
            links[shape] = f"#{_anchor(child_path)}"
            nested[child_path] = _element(child)
        yield _row(name, child, links.get(shape), is_required=name in node.get("required", ()))
    yield ""

    if patterns := "".join(_patterns(node)):
        yield patterns

    # Only top-level objects get the heading level that the table of contents lists.
    for child_path, child in nested.items():
        yield f"{'####' if '.' in path else '###'} `{child_path}`\n"
        yield from _fields(child, child_path, links)


def _element(node: dict[str, Any]) -> dict[str, Any]:
    return node.get("items") or node


def _shape(node: dict[str, Any]) -> str:
    """Return a key that is equal for objects with the same table, and empty for a value without fields."""
    return json.dumps([node["properties"], node.get("required")]) if node.get("properties") else ""


def _anchor(heading: str) -> str:
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def _row(name: str, node: dict[str, Any], link: str | None, *, is_required: bool) -> str:
    type_ = f"[{type_name(node)}]({link})" if link else type_name(node)
    if is_required:
        type_ += ", **required**"

    items = node.get("items") or {}
    lines = [_text(node.get("description", ""))]
    if "default" in node:
        lines.append(f"Default: `{json.dumps(node['default'])}`")
    lines += [*_limits(node, ""), *_limits(items, " (each item)"), *_rules(node), *_rules(items)]

    description = "<br>".join(lines).replace("|", r"\|")
    return f"| `{name}` | {type_} | {description} |"


def _limits(node: dict[str, Any], scope: str) -> Iterator[str]:
    if "enum" in node:
        yield f"One of{scope}: {', '.join(f'`{json.dumps(value)}`' for value in node['enum'])}"
    if bounds := [f"{label} {node[name]}" for name, label in _BOUNDS.items() if name in node]:
        yield f"Limits{scope}: {', '.join(bounds)}"


def _patterns(node: dict[str, Any]) -> Iterator[str]:
    """List patterns outside the table, where MkDocs and Git hosts disagree on how to escape a `|` in code."""
    fields: dict[str, list[str]] = {}
    for name, child in node["properties"].items():
        if pattern := _element(child).get("pattern"):
            fields.setdefault(pattern, []).append(f"`{name}`")

    for pattern, names in fields.items():
        yield f"- Pattern of {', '.join(names)}: `{pattern}`\n"


def _rules(node: dict[str, Any]) -> Iterator[str]:
    """List the API server's validation rules by their messages. The CRD has the expressions."""
    for rule in node.get("x-kubernetes-validations") or ():
        yield f"Rule: {_text(rule['message'])}" if "message" in rule else f"Rule: `{rule['rule']}`"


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
