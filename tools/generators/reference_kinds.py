"""Generate a kind's reference page: an example, one table per object, conditions and events."""

import json
import re
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path
from typing import Any

from moorage.app.resources.explain import find, type_name
from moorage.app.starters import starter_file
from moorage.app.systems import KINDS, SYSTEMS
from moorage.core.pause import PAUSED
from moorage.runtime.late_requests import AWAITING_LATE_REQUESTS
from moorage.runtime.reconciler import OUTDATED, UNPARSEABLE

NOTES = Path(__file__).with_name("reference_notes")
"""Handwritten sections that end the page of the same name. Their links are relative to docs/reference."""
COMMON_PAGE = "common-fields.md"
_COMMON = {
    "Condition": "Keystone.status.conditions",
    "Health": "Keystone.status.health",
    "Health check": "Keystone.status.health.checks",
    "Held change": "Keystone.status.heldChange",
    "Objection": "Keystone.status.heldChange.objections",
    "Object reference": "Keystone.spec.targetClusterRef",
    "Secret reference": "ExternalKeystone.spec.adminCredential.applicationCredentialSecretRef",
    "Password reference": "ExternalKeystone.spec.adminCredential.passwordSecretRef",
    "CA bundle reference": "ExternalKeystone.spec.caBundleSecretRef",
    "Label selector": "PocketIDAPI.spec.instanceSelector",
    "Label expression": "PocketIDAPI.spec.instanceSelector.matchExpressions",
}
"""The objects on COMMON_PAGE, each with a field that has its schema."""
_COMMON_STATUS = ("conditions", "health", "lastHandledReconcileAt", "observedGeneration")
_BOOKKEEPING = {
    "Health": {"reached", "refusals"},
    "status.backupTarget": {"uid", "generation", "rejections"},
    "status.adoption": {"provider"},
    "status": {
        *("accepted", "adminLogin", "applied", "directoryRejection", "domainConfig", "domainLost", "rejections"),
        *("rejectedCredential", "upgradeRequires"),
        *("awaitedID", "clientSecret", "clientSecretSourceVersion", "credentials", "groupsVanished", "moving"),
        *("initialSecretPending", "managedAPIKeyIDs", "managedAPIPermissionIDs", "managedAPIs", "pendingAPIKeyMark"),
        *("resolvedReferences", "scimGeneration", "unproven"),
        *("approved", "fallback", "lastStorage", "projects", "statedDefaults", "waitingForMovesSince"),
    },
}
"""The fields of each table in which controllers keep their own records. Pages only name them."""
_BOUNDS = {
    "Length": ("minLength", "maxLength"),
    "Value": ("minimum", "maximum"),
    "Items": ("minItems", "maxItems"),
    "Entries": ("minProperties", "maxProperties"),
}
_REPEATED_FROM = 120
"""The length in characters from which a description is linked instead of repeated."""
_CODE_OR_MARKUP = re.compile(r"(`[^`]*`)|([<*])")


def pages() -> dict[str, list[str]]:
    """An object that several kinds have is described on the first page that needs it."""
    links = {_shape(_common_object(path)): f"{COMMON_PAGE}#{_anchor(title)}" for title, path in _COMMON.items()}
    contents = {COMMON_PAGE: list(_common_page(links))}
    for kind in KINDS:
        name = f"{kind.kind.lower()}.md"
        contents[name] = list(_page(kind, links))
        links = {shape: name + link if link.startswith("#") else link for shape, link in links.items()}
    return contents


def _page(kind: Any, links: dict[str, str]) -> Iterator[str]:
    schema = kind.schema()
    yield f"# {kind.kind}\n"
    yield f"{_text(kind.doc)}\n"
    yield "## Example\n"
    yield f"```yaml\n{_example(kind)}\n```\n"
    short_names = "".join(f", and `{name}` is a short name" for name in kind.short_names)
    yield f"Its plural is `{kind.plural}`{short_names}.\n"

    yield "## Spec\n"
    yield from _fields(schema["properties"]["spec"], "spec", links, _rules(schema))

    status = schema["properties"]["status"]["properties"]
    own = {name: node for name, node in status.items() if name not in _COMMON_STATUS}
    yield "## Status\n"
    yield f"Besides the [common fields]({COMMON_PAGE}#status):\n"
    yield from _fields({"properties": own}, "status", links)

    system = next(system for system in SYSTEMS if kind.kind in system.folders)
    yield from _reasons_and_events(
        system.module(kind.kind, "report"), system.module(kind.kind, "controller").CONTROLLER
    )

    notes = NOTES / f"{kind.kind.lower()}.md"
    if notes.exists():
        yield f"\n{notes.read_text()}"


def _example(kind: Any) -> str:
    _, manifests = starter_file(kind.kind, None, None)
    documents = re.split(r"(?m)^---\n", manifests)
    return next(document for document in documents if f"\nkind: {kind.kind}\n" in document).strip()


def _common_page(links: dict[str, str]) -> Iterator[str]:
    yield "# Common fields\n"
    yield "Every kind is namespaced. `moorage init KIND` prints its example, with any Secrets that it needs."
    yield "Integers have 32 bits unless a field names another format.\n"
    yield "Controllers keep their own records in *bookkeeping fields*, which these pages only name."
    yield "`moorage explain KIND.status.FIELD` describes them.\n"

    status = {name: _common_object("Keystone.status")["properties"][name] for name in _COMMON_STATUS}
    yield "## Status\n"
    yield from _fields({"properties": status}, "status", links)

    for title, path in _COMMON.items():
        yield f"## {title}\n"
        yield from _fields(_common_object(path), title, links)


def _common_object(path: str) -> dict[str, Any]:
    name, *fields = path.split(".")
    kind = next(kind for kind in KINDS if kind.kind == name)
    return _element(find(name, kind.schema(), fields).node)


def _fields(
    node: dict[str, Any],
    path: str,
    links: dict[str, str],
    rules: Iterable[str] = (),
    described: dict[tuple[str, str], str] | None = None,
) -> Iterator[str]:
    """Describe an object, and then the objects in it. `links` locates the table of each shape, so that none repeats."""
    described = {} if described is None else described
    nested = {}
    bookkeeping = []
    shared_limits = _shared_limits(node)
    yield "| Field | Type | Description |\n|---|---|---|"
    for name, child in node["properties"].items():
        if name in _BOOKKEEPING.get(path, ()):
            bookkeeping.append(f"`{name}`")
            continue

        shape = _shape(_element(child))
        if shape and shape not in links:
            child_path = f"{path}.{name}{'[]' if 'items' in child else ''}"
            links[shape] = f"#{_anchor(child_path)}"
            nested[child_path] = _element(child)

        type_ = f"[{type_name(child)}]({links[shape]})" if shape else type_name(child)
        if name in node.get("required", ()):
            type_ += ", **required**"
        yield f"| `{name}` | {type_} | {_once(_description(child, shared_limits), name, path, described)} |"
    yield ""

    for limit in shared_limits:
        yield f"{limit.replace(':', ' (each field):', 1)}\n"

    if bookkeeping:
        yield f"Bookkeeping fields: {', '.join(bookkeeping)}\n"

    shared_rules = _rules_by_shape().get(_shape(node), ())
    if notes := [*(f"- {rule}\n" for rule in _merge([*rules, *shared_rules])), *_patterns(node)]:
        yield "Validation:\n"
        yield "".join(notes)

    # Only top-level objects get the heading level that the table of contents lists.
    for child_path, child in nested.items():
        yield f"{'####' if '.' in path else '###'} `{child_path}`\n"
        yield from _fields(child, child_path, links, described=described)


def _element(node: dict[str, Any]) -> dict[str, Any]:
    return node.get("items") or node


def _shape(node: dict[str, Any]) -> str:
    """Return a key that is equal for objects with the same table, and empty for a value without fields."""
    return json.dumps([node["properties"], node.get("required")]) if node.get("properties") else ""


def _anchor(heading: str) -> str:
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def _once(description: str, name: str, path: str, described: dict[tuple[str, str], str]) -> str:
    """Replace a long description with a link, if an earlier table of the page has it for a field of the same name."""
    first = described.setdefault((name, description), path)
    if first == path or len(description) < _REPEATED_FROM:
        return description
    return f"The same as in [`{first}`](#{_anchor(first)})."


def _description(node: dict[str, Any], shared_limits: list[str]) -> str:
    items = node.get("items") or {}
    lines = [_text(node.get("description", ""))]
    if "default" in node:
        lines.append(f"Default: `{json.dumps(node['default'])}`")
    lines += [limit for limit in _limits(node, "") if limit not in shared_limits]
    lines += _limits(items, " (each item)")

    shared_rules = _rules_by_shape().get(_shape(_element(node)), ())
    rules = [rule for rule in (*_rules(node), *_rules(items)) if rule not in shared_rules]
    if "Immutable" in lines[0]:
        rules = [rule for rule in rules if not rule.endswith(" is immutable")]
    lines += [f"Rule: {rule}" for rule in rules]

    return "<br>".join(lines).replace("|", r"\|")


def _limits(node: dict[str, Any], scope: str) -> Iterator[str]:
    if "enum" in node:
        yield f"One of{scope}: {', '.join(f'`{json.dumps(value)}`' for value in node['enum'])}"
    for label, names in _BOUNDS.items():
        least, most = map(node.get, names)
        if least is not None and most is not None:
            yield f"{label}{scope}: {least} to {most}"
        elif least is not None:
            yield f"Minimum {label.lower()}{scope}: {least}"
        elif most is not None:
            yield f"Maximum {label.lower()}{scope}: {most}"

    if node.get("format") not in (None, "int32"):
        yield f"Format{scope}: {node['format']}"


def _shared_limits(node: dict[str, Any]) -> list[str]:
    """Find the limits that all fields of a table have. They are listed once, below it."""
    first, *others = (list(_limits(child, "")) for child in node["properties"].values())
    return [limit for limit in first if others and all(limit in limits for limits in others)]


def _patterns(node: dict[str, Any]) -> Iterator[str]:
    """List patterns outside the table, where MkDocs and Git hosts disagree on how to escape a `|` in code."""
    fields: dict[str, list[str]] = {}
    for name, child in node["properties"].items():
        if pattern := _element(child).get("pattern"):
            fields.setdefault(pattern, []).append(f"`{name}`")

    for pattern, names in fields.items():
        subject = "each field" if 1 < len(names) == len(node["properties"]) else ", ".join(names)
        yield f"- Pattern of {subject}: `{pattern}`\n"


def _rules(node: dict[str, Any]) -> Iterator[str]:
    """List the API server's validation rules by their messages. The CRD has the expressions."""
    for rule in node.get("x-kubernetes-validations") or ():
        message = _text(rule["message"]) if "message" in rule else f"`{rule['rule']}`"
        subject = rule.get("fieldPath", "").lstrip(".") if message.startswith(("is ", "must ")) else ""
        yield f"{subject} {message}".lstrip()


@cache
def _rules_by_shape() -> dict[str, list[str]]:
    """Find the rules that hold wherever an object is used. They are listed once, below its table."""
    shared: dict[str, list[str]] = {}
    nodes = [kind.schema() for kind in KINDS]
    while nodes:
        node = _element(nodes.pop())
        if shape := _shape(node):
            rules = list(_rules(node))
            shared[shape] = [rule for rule in shared.get(shape, rules) if rule in rules]
            nodes += node["properties"].values()
    return shared


def _merge(rules: Iterable[str]) -> Iterator[str]:
    """Join the rules that say the same about different fields."""
    subjects: dict[str, list[str]] = {}
    for rule in rules:
        subject, _, statement = rule.partition(" ")
        subjects.setdefault(statement, []).append(subject)

    for statement, names in subjects.items():
        yield f"{'each of ' if names[1:] else ''}{', '.join(names)} {statement}"


def _text(text: str) -> str:
    """Escape `<name>` and `*`, which Markdown would take for a tag and for emphasis."""
    return _CODE_OR_MARKUP.sub(lambda match: match[1] or {"<": "&lt;", "*": r"\*"}[match[2]], " ".join(text.split()))


def _reasons_and_events(report: Any, controller: Any) -> Iterator[str]:
    """List the reasons and events that the kind's report.py declares."""
    yield "## Conditions\n"
    yield "The [index of reasons](reasons.md) explains each reason and event.\n"

    shared = (PAUSED, UNPARSEABLE, AWAITING_LATE_REQUESTS) if controller.forget_reads else (PAUSED, UNPARSEABLE)
    for type_, declared in report.REASONS.items():
        reasons = dict.fromkeys((*declared, *shared) if type_ == "Ready" else declared)
        yield f"- **{type_}:** {', '.join(f'`{reason}`' for reason in reasons)}"
    yield "\n## Events\n"
    yield ", ".join(f"`{event}`" for event in dict.fromkeys((*report.EVENTS, PAUSED, OUTDATED, UNPARSEABLE))) + "\n"
