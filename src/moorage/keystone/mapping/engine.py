"""Evaluate and explain Keystone mapping rules (attribute mapping schemas 1.0 to 3.0).

Tests compare the results with Keystone 30's RuleProcessor. The engine is offline, so it cannot check that groups,
projects or local users exist.
"""

import ast
import json
import re
import warnings
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, Literal

from moorage.core.meta import JsonObject

from .matching import EntryTrace, Search, Values, match_entry, unlimited_search
from .rules import PROJECTS_JSON, sets_projects
from .schema import projects_fault

FailureKind = Literal["Unmatched", "OutOfRange", "Invalid", "Unusable", "NoUser", "OtherProvider"]
BAD_GATEWAY: Final = 502
"""The sidecar's status when Keystone drops the connection."""
NAME_MARKER: Final = "name"
"""If this text occurs anywhere in `groups`, Keystone expects the JSON groups of Keystone-to-Keystone federation."""
PROJECTS_INDEX: Final = re.compile(r"\{?(\d+)")
"""Keystone reads only this start of `projects_json`."""
_NAMED: Final = ("name", "id")


@dataclass(frozen=True, slots=True)
class Failure:
    """A failed login, with the HTTP status that Keystone would return."""

    kind: FailureKind
    code: int
    message: str


@dataclass(frozen=True, slots=True)
class RuleTrace:
    """The result of one rule. `values` fill its placeholders, in order."""

    index: int
    matched: bool
    remote: tuple[EntryTrace, ...]
    values: tuple[str | list[str], ...] = ()


@dataclass(frozen=True, slots=True)
class Mapped:
    """The result of a mapping. The first five fields match RuleProcessor's, and may be partial after a failure.

    `ignored` lists users from later entries, since Keystone takes the first non-empty one.
    """

    matched: tuple[int, ...] = ()
    user: JsonObject = field(default_factory=dict)
    group_ids: tuple[Any, ...] = ()
    group_names: tuple[JsonObject, ...] = ()
    projects: tuple[JsonObject, ...] = ()
    failure: Failure | None = None
    rules: tuple[RuleTrace, ...] = ()
    ignored: tuple[JsonObject, ...] = ()


class _Stop(Exception):
    """Aborts evaluation with a failure."""

    def __init__(self, kind: FailureKind, code: int, message: str) -> None:
        self.failure = Failure(kind, code, message)
        super().__init__(message)


def process(
    rules: Sequence[JsonObject],
    claims: Mapping[str, object],
    search: Search = unlimited_search,
    *,
    schema_2: bool = False,
) -> Mapped:
    """Evaluate rules as RuleProcessor does.

    Args:
        rules: must satisfy Keystone's mapping schema.
        claims: environ entries, with multiple values joined by `;`. Non-strings are ignored.
        search: the regex search. Like Keystone's, the default has no time limit.
        schema_2: the user and projects default to the `domain` of a local entry, as they also do in 3.0.
    """
    asserted = {name: text.split(";") for name, text in claims.items() if isinstance(text, str)}
    traces: list[RuleTrace] = []
    entries: list[JsonObject] = []

    try:
        for index, rule in enumerate(rules):
            trace = _trace(index, rule, asserted, search)
            traces.append(trace)
            if broken := _broken(trace):
                raise _Stop(
                    "Unusable", BAD_GATEWAY, f"rule {index}, remote[{broken.index}] {broken.type}: {broken.why}"
                )
            if trace.matched:
                entries += _locals(trace, rule)

        if not entries:
            raise _Stop("Unmatched", 401, "no rule matches these claims" if rules else "there is no rule")
        mapped = _with_entry_domains(_assemble(entries), entries) if schema_2 else _assemble(entries)
    except _Stop as stop:
        mapped = Mapped(failure=stop.failure)

    return replace(mapped, matched=tuple(item.index for item in traces if item.matched), rules=tuple(traces))


def login(
    rules: Sequence[JsonObject],
    claims: Mapping[str, object],
    search: Search = unlimited_search,
    *,
    schema_2: bool = False,
) -> Mapped:
    """Run `process`, then apply the user checks that Keystone makes without its database."""
    mapped = process(rules, claims, search, schema_2=schema_2)
    if mapped.failure:
        return mapped
    failure = _refusal(mapped.user, str(claims.get("REMOTE_USER") or ""))
    return replace(mapped, failure=failure or _project_refusal(mapped.projects))


def _project_refusal(projects: Sequence[JsonObject]) -> Failure | None:
    for project in projects:
        if "domain" in project and not project["domain"]:
            return Failure("Unusable", BAD_GATEWAY, f"with schema 2.0, project {project['name']!r} needs a domain")
    return None


def _refusal(user: JsonObject, remote_user: str) -> Failure | None:
    if not (user.get("name") or user.get("id") or remote_user):
        return Failure("NoUser", 401, "the rules that match give the user neither a name nor an id")
    domain = user.get("domain")
    if domain is not None and not any(domain.get(part) for part in _NAMED):
        return Failure("Unusable", BAD_GATEWAY, "the user's domain has neither an id nor a name")
    if user.get("type") == "local" and domain is None:
        return Failure("Invalid", 400, "a user of type local needs user.domain")
    if "domain" in user and domain is None:
        return Failure("Unusable", BAD_GATEWAY, "from schema 2.0, the user or the last local entry needs a domain")
    return None


def _trace(index: int, rule: JsonObject, asserted: Mapping[str, Values], search: Search) -> RuleTrace:
    """Evaluate every entry for the explanation. As in Keystone, the first mismatch decides."""
    traces: list[EntryTrace] = []
    for position, entry in enumerate(rule["remote"]):
        place = sum(item.values is not None for item in traces)
        traces.append(match_entry(position, entry, asserted.get(entry["type"]), place, search))
    matched = all(item.matched for item in traces)
    values = tuple(_placeholder_value(item.values) for item in traces if item.values is not None) if matched else ()
    return RuleTrace(index, matched, tuple(traces), values)


def _broken(trace: RuleTrace) -> EntryTrace | None:
    """Return the entry at which Keystone would fail instead of trying the next rule."""
    first = next((item for item in trace.remote if not item.matched), None)
    return first if first and first.broken else None


def _placeholder_value(values: Values) -> str | list[str]:
    # Keystone substitutes a single value as is, and any other number as a Python list.
    return values[0] if len(values) == 1 else values


def _locals(trace: RuleTrace, rule: JsonObject) -> Iterator[JsonObject]:
    for position, local in enumerate(rule["local"]):
        entry = {}
        for name, node in local.items():
            fill = _claimed_projects if name == PROJECTS_JSON else _filled
            entry[name] = fill(node, trace, f"local[{position}].{name}")
        yield entry


def _claimed_projects(node: Any, trace: RuleTrace, path: str) -> Any:
    where = f"rule {trace.index}, {path}"
    index = PROJECTS_INDEX.match(node)
    if index is None:
        raise _Stop("Invalid", 401, f"{where}: {node!r} is not a placeholder")

    try:
        value = trace.values[int(index[1])]
        projects = json.loads(value) if isinstance(value, str) else value
    except IndexError as error:
        raise _Stop("Unusable", BAD_GATEWAY, _out_of_range(node, trace, path)) from error
    except (ValueError, RecursionError) as error:
        raise _Stop("Unusable", BAD_GATEWAY, f"{where}: the claim is not JSON text") from error

    if why := projects_fault(projects):
        raise _Stop("Invalid", 401, f"{where}: the claim must be one JSON list of projects without a ;, but {why}")
    return projects


def _filled(node: Any, trace: RuleTrace, path: str) -> Any:
    """Copy a local entry with its placeholders substituted."""
    if isinstance(node, dict):
        return {name: _filled(child, trace, f"{path}.{name}") for name, child in node.items()}
    if isinstance(node, list):
        return [_filled(child, trace, f"{path}[{index}]") for index, child in enumerate(node)]
    try:
        return node.format(*trace.values)
    except IndexError as error:
        raise _Stop("OutOfRange", 500, _out_of_range(node, trace, path)) from error
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise _Stop(
            "Unusable", BAD_GATEWAY, f"rule {trace.index}, {path}: {node!r} is not a valid placeholder template"
        ) from error


def _out_of_range(text: str, trace: RuleTrace, path: str) -> str:
    count = len(trace.values)
    usable = f"gives {count} value{'s' * (count != 1)}"
    if count:
        usable += f", {{0}}{f' to {{{count - 1}}}' if count > 1 else ''}"
    left_out = [f"remote[{item.index}] ({item.type})" for item in trace.remote if item.values is None]
    silent = f"; anyOneOf and notAnyOf give none: {', '.join(left_out)}" if left_out else ""
    return f"rule {trace.index}, {path}: {text!r} refers to a value that is not there: the rule {usable}{silent}"


def _assemble(entries: Sequence[JsonObject]) -> Mapped:
    users: list[JsonObject] = [entry["user"] for entry in entries if entry.get("user")]
    source = _projects_entry(entries)
    projects = [*source.get("projects", ()), *source.get(PROJECTS_JSON, ())]
    names, ids = _groups(entries)
    user = dict(users[0]) if users else {}
    kind = user.setdefault("type", "ephemeral")
    if kind not in ("ephemeral", "local"):
        raise _Stop("Invalid", 401, f"user.type {kind!r} is neither ephemeral nor local")
    return Mapped((), user, ids, names, tuple(projects), ignored=tuple(users[1:]))


def _projects_entry(entries: Sequence[JsonObject]) -> JsonObject:
    """Return the local entry whose projects apply, or an empty dict.

    Projects do not add up: the last entry that has any replaces the others.
    """
    return next(filter(sets_projects, reversed(entries)), {})


def _with_entry_domains(mapped: Mapped, entries: Sequence[JsonObject]) -> Mapped:
    """Apply the defaults of schema 2.0. The user gets the domain of the last entry, whichever entry named the user."""
    source = _projects_entry(entries)
    projects = tuple(
        {**project, "domain": project.get("domain") or source.get("domain")} for project in mapped.projects
    )
    user = {**mapped.user, "domain": mapped.user.get("domain") or entries[-1].get("domain")}
    return replace(mapped, user=user, projects=projects)


def _groups(entries: Sequence[JsonObject]) -> tuple[tuple[JsonObject, ...], tuple[Any, ...]]:
    """Collect group names and IDs entry by entry, so that the first error is the same as Keystone's."""
    by_domain: dict[Any, dict[str, JsonObject]] = {}
    names: list[JsonObject] = []
    ids: dict[Any, None] = {}
    for entry in entries:
        names += _named(entry, by_domain)
        ids |= _ids(entry)
    return tuple(names), tuple(sorted(ids, key=repr))


def _named(entry: JsonObject, by_domain: dict[Any, dict[str, JsonObject]]) -> Iterator[JsonObject]:
    """Yield an entry's named groups. Like Keystone, a `group` repeats all earlier ones, deduplicated per domain."""
    group = entry.get("group")
    if group is not None and "id" not in group:
        domain = group["domain"]
        by_domain.setdefault(domain.get("name") or domain.get("id"), {})[group["name"]] = group
        for groups in by_domain.values():
            yield from groups.values()
    if NAME_MARKER in entry.get("groups", ""):
        yield from _json_groups(entry["groups"])
    elif "groups" in entry:
        if "domain" not in entry:
            raise _Stop("Invalid", 401, "an entry has groups but no domain")
        yield from ({"name": name, "domain": entry["domain"]} for name in _listed(entry["groups"]))


def name_refusal(group: str) -> str:
    """Explain why Keystone refuses the members of this group, and the way out."""
    return (
        f"Keystone refuses a login if any value of groups contains {NAME_MARKER!r}, as {group!r} does:"
        " filter the claim with regex: true and blacklist:"
        " ['^.*name.*$'], and map such a group in a rule of its own with anyOneOf and group"
    )


def _json_groups(text: str) -> list[JsonObject]:
    """Read groups of the form `JSON:{"name": ..., "domain": {...}}`. Any plain name among them fails the login."""
    items = _listed(text)
    why = name_refusal(next((item for item in items if isinstance(item, str) and NAME_MARKER in item), text))
    try:
        groups = [json.loads(item.removeprefix("JSON:")) if item.startswith("JSON:") else item for item in items]
        if any("domain" not in group for group in groups):
            raise _Stop("Invalid", 401, why)
    except (AttributeError, TypeError, ValueError, RecursionError) as error:
        raise _Stop("Unusable", BAD_GATEWAY, why) from error
    if not all(isinstance(group, dict) and "name" in group and isinstance(group["domain"], dict) for group in groups):
        raise _Stop("Unusable", BAD_GATEWAY, why)
    return groups


def _ids(entry: JsonObject) -> dict[Any, None]:
    found: dict[Any, None] = {}
    if "id" in (entry.get("group") or {}):
        found[entry["group"]["id"]] = None
    if "group_ids" in entry:
        try:
            found |= dict.fromkeys(_listed(entry["group_ids"]))
        except TypeError as error:
            raise _Stop("Unusable", BAD_GATEWAY, f"group_ids {entry['group_ids']!r} contains an invalid id") from error
    return found


def _listed(text: str) -> list[Any]:
    """Parse a Python list literal, even one that the claim itself contains. Other text is a single item."""
    try:
        with warnings.catch_warnings():  # Python warns about invalid escapes but accepts them
            warnings.simplefilter("ignore")
            found = ast.literal_eval(text)
    except ValueError, SyntaxError:
        return [text]
    except (TypeError, MemoryError, RecursionError) as error:
        raise _Stop("Unusable", BAD_GATEWAY, f"{text!r} cannot be read as a list") from error
    return found if isinstance(found, list) else [text]
