"""Run defaulting, schema validation and admission on manifests without an API server."""

import json
import re
from collections.abc import Callable, Hashable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Literal, NamedTuple

from moorage.core import names
from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject, Key
from moorage.core.redaction import without_credentials
from moorage.core.spelling import did_you_mean
from moorage.runtime.manifests.files import Manifest, Note
from moorage.runtime.overrides import override_warnings
from moorage.schema.fielderror import FieldError, invalid, required
from moorage.schema.review import Admission, LateRefusal, Remark, Review
from moorage.schema.structural import blocks_rules

_OURS = re.compile(r"(^|\.)(c5c3\.io|moorage\.internal|pocketid\.internal)$")
_SIMILAR = re.compile(r"c5c3|moorage|pocket-?id", re.IGNORECASE)
_OUR_KINDS = ("Keystone", "ExternalKeystone", "Cinder", "PocketID", "DelegatableService")
_UNSUPPORTED_KINDS = {"PocketIDCustomScope": "custom scopes", "PocketIDClaimMappingPolicy": "claim mapping policies"}
"""Kinds of pocket-id-operator that Moorage lacks."""
_SIMILAR_GROUP = 0.88
_PATH = re.compile(r"(?<![\w.])(?:spec|metadata)(?:\.[\w-]+|\[[^\]]*\])+|^spec(?=:)")
REMARK = "Remark"
"""The rule of a finding that `lint` prints as a note."""
LATE_REFUSAL = "Refused"
"""The rule of a warning that `lint` prints as an error."""
Placed = tuple[str, int, JsonObject]
"""File, document number and object."""


class Finding(NamedTuple):
    file: str
    document: int
    kind: str
    namespace: str
    name: str
    severity: Literal["error", "warning"]
    path: str
    rule: str
    message: str

    @classmethod
    def at(cls, item: Manifest, severity: Literal["error", "warning"], path: str, rule: str, message: str) -> Finding:
        return cls(item.file, item.document, item.kind, *item.key, severity, path, rule, message)


class RoleChange(NamedTuple):
    """A role assignment that is "added" or "removed", or whose end has "changed", in words.

    `backend` is empty if a project grants it by itself.
    """

    change: str
    assignment: str
    backend: str
    file: str

    def __str__(self) -> str:
        return f"{self.file}: {self.change} {self.assignment}" + (
            f", in backend {self.backend}" if self.backend else ""
        )


class SettingChange(NamedTuple):
    """An edit of a project's field other than its members. None means that the field is not set."""

    project: str
    path: str
    before: object
    after: object
    effect: str
    file: str

    def __str__(self) -> str:
        old, new = (
            "(not set)" if value is None else json.dumps(value, ensure_ascii=False)
            for value in (self.before, self.after)
        )
        effect = f"; {self.effect}" if self.effect else ""
        return f"{self.file}: changed {self.path} of KeystoneProject {self.project}: {old} -> {new}{effect}"


class LintResult(NamedTuple):
    """`admitted` are the valid Moorage objects with their defaults, and `others` are Secrets and ConfigMaps."""

    objects: int
    findings: tuple[Finding, ...]
    admitted: tuple[JsonObject, ...] = ()
    others: tuple[JsonObject, ...] = ()
    notes: tuple[Note, ...] = ()
    roles: tuple[RoleChange, ...] = ()
    settings: tuple[SettingChange, ...] = ()

    def valid(self, *, strict: bool = False) -> bool:
        return not any(strict or finding.severity == "error" for finding in self.findings)

    def to_wire(self, *, strict: bool = False) -> JsonObject:
        rows = [finding._asdict() for finding in self.findings]
        notes = {"notes": [note._asdict() for note in self.notes]} if self.notes else {}
        roles = {"roles": [role._asdict() for role in self.roles]} if self.roles else {}
        settings = {"settings": [change._asdict() for change in self.settings]} if self.settings else {}
        valid = self.valid(strict=strict)
        return {"valid": valid, "objects": self.objects, "findings": rows, **notes, **roles, **settings}


def unreadable(why: str) -> JsonObject:
    """The JSON result for input that could not be read."""
    finding = Finding("", 0, "", "", "", "error", "", "Unreadable", why)
    return LintResult(0, (finding,)).to_wire()


@dataclass
class _Cluster:
    """The objects stored so far in the simulated cluster, indexed by `Admission.meets`."""

    stored: dict[tuple[str, Key], JsonObject] = field(default_factory=dict)
    _position: dict[tuple[str, Key], int] = field(default_factory=dict)
    _index: dict[tuple[str, str, str], dict[Hashable, set[Key]]] = field(default_factory=dict)

    def store(self, admission: Admission, obj: JsonObject) -> None:
        """Keep the index entries of a replaced object: an extra sibling never changes a verdict."""
        kind = admission.kind.kind
        key = _key(obj)
        self.stored[kind, key] = obj
        self._position.setdefault((kind, key), len(self._position))
        for value, agreement in _index_values(admission, obj):
            self._index.setdefault((kind, key.namespace, value), {}).setdefault(agreement, set()).add(key)

    def siblings(self, admission: Admission, obj: JsonObject, old: JsonObject | None) -> tuple[JsonObject, ...]:
        """The objects that may conflict with the new or the stored object, oldest first."""
        kind = admission.kind.kind
        key = _key(obj)
        values = _index_values(admission, obj) | (_index_values(admission, old) if old else set())
        found = {
            (kind, other)
            for value, mine in values
            for theirs, others in self._index.get((kind, key.namespace, value), {}).items()
            if mine is None or mine != theirs
            for other in others
        }
        return tuple(self.stored[other] for other in sorted(found - {(kind, key)}, key=self._position.__getitem__))

    def parent(self, admission: Admission, obj: JsonObject, namespace: str) -> JsonObject | None:
        named = admission.parent(obj) if admission.parent else None
        return self.stored.get((named[0].kind, Key(namespace, named[1]))) if named else None


def _index_values(admission: Admission, obj: JsonObject) -> set[tuple[str, Hashable]]:
    """Each `meets` key with its `agrees` value, or with None."""
    if admission.meets is None:
        return {("", None)}
    values: set[tuple[str, Hashable]] = set()
    with suppress(KeyError, TypeError, AttributeError):  # a stored object may violate the schema
        agreements = admission.agrees(obj) if admission.agrees else {}
        values.update((value, agreements.get(value)) for value in admission.meets(obj))
    return values


def path_of(warning: str) -> str:
    """The first field that an admission warning names, or ""."""
    found = _PATH.search(warning)
    return found[0] if found else ""


def rule_of(warning: str) -> str:
    if isinstance(warning, LateRefusal):
        return LATE_REFUSAL
    return REMARK if isinstance(warning, Remark) else "Warning"


def kinds_in(objects: Iterable[JsonObject]) -> frozenset[str]:
    """The kinds in Moorage's API groups that the objects name, including unknown ones."""
    return frozenset(obj["kind"] for obj in objects if _OURS.search(_type_of(obj)[0]) or _resembles_ours(obj))


def _resembles_ours(obj: JsonObject) -> bool:
    """Whether the apiVersion may be a misspelling of one of Moorage's."""
    return bool(_SIMILAR.search(obj["apiVersion"]) or obj["kind"].startswith(_OUR_KINDS))


def lint(
    placed: Iterable[Placed],
    old: Iterable[JsonObject],
    admissions: Sequence[Admission],
) -> LintResult:
    """Admit each Moorage object in order, as if the earlier ones had been created.

    Args:
        old: stored objects. An object with the same kind, namespace and name is admitted as an update.
    """
    moment = datetime.now(UTC)
    by_type = {(a.kind.group, a.kind.kind): a for a in admissions}
    cluster = _Cluster()

    for obj in old:
        if admission := by_type.get(_type_of(obj)):
            stored, _ = _complete(admission, _with_defaults(obj), None)
            cluster.store(admission, stored)

    findings: list[Finding] = []
    others: list[JsonObject] = []
    admitted: list[JsonObject] = []
    count = 0

    for file, document, obj in placed:
        group, kind = _type_of(obj)
        report = _reporter(findings, file, document, obj)
        admission = by_type.get((group, kind))
        if admission is None:
            if kind in ("Secret", "ConfigMap") and not group:
                others.append(obj)
            elif meant := _misspelt_group(obj, admissions):
                count += 1
                why = f"no kind {kind} in {obj['apiVersion']}; did you mean apiVersion {meant}?"
                report("error", "apiVersion", "UnknownKind", why)
            elif _OURS.search(group):
                count += 1
                report("error", "kind", "UnknownKind", _unknown_kind(obj, admissions))
            continue

        count += 1
        whole = _admit(admission, obj, cluster, moment, report)
        if whole is not None:
            cluster.store(admission, whole)
            admitted.append(whole)

    return LintResult(count, tuple(findings), tuple(admitted), tuple(others))


_Report = Callable[[Literal["error", "warning"], str, str, str], None]


def _reporter(findings: list[Finding], file: str, document: int, obj: JsonObject) -> _Report:
    key = _key(obj)

    def report(severity: Literal["error", "warning"], path: str, rule: str, message: str) -> None:
        shown = without_credentials(message)  # an error may quote the value
        if shown == message:
            shown = message  # a BlockedHostWarning keeps its type
        findings.append(Finding(file, document, obj["kind"], key.namespace, key.name, severity, path, rule, shown))

    return report


def _admit(
    admission: Admission, obj: JsonObject, cluster: _Cluster, now: datetime, report: _Report
) -> JsonObject | None:
    """Report all findings, and return the defaulted object, or None if it is refused."""
    kind = admission.kind
    if obj["apiVersion"] != kind.resource.api_version:
        known = kind.resource.api_version
        report("error", "apiVersion", "UnsupportedVersion", f"{obj['apiVersion']} is not served. Use {known}")
        return None

    desired = _with_defaults(obj)
    key = _key(desired)
    errors = _name_errors(key)
    unknown = kind.structural.unknown(desired)
    for path in unknown:
        hint = admission.why_unsupported(path) or _nearest(path, kind.schema())
        report("error", path, "UnknownField", f'unknown field "{path}"' + (hint and f"; {hint}"))

    stored = cluster.stored.get((kind.kind, key))
    whole, warnings = _complete(admission, desired, stored)
    # The API server ignores the status of a manifest, and an update keeps the stored one.
    whole.pop("status", None)
    if stored is not None:
        whole["metadata"] = {**stored["metadata"], **whole["metadata"]}
        if "status" in stored:
            whole["status"] = stored["status"]

    structure = kind.structural.validate(whole, stored)
    errors += structure.errors
    warnings += structure.warnings
    if not blocks_rules(structure):
        rules = kind.structural.validate_rules(whole, stored)
        errors += rules.errors
        warnings += rules.warnings

    if not errors:
        operation: Literal["CREATE", "UPDATE"] = "CREATE" if stored is None else "UPDATE"
        siblings = cluster.siblings(admission, whole, stored)
        parent = cluster.parent(admission, whole, key.namespace)
        verdict = admission.judge(Review(operation, whole, stored, siblings, now, parent))
        errors += verdict.errors
        warnings += verdict.warnings

    for error in errors:
        report("error", error.path, str(error.cause()["reason"]), error.message + (error.hint and f"; {error.hint}"))
    for warning in warnings:
        report("warning", path_of(warning), rule_of(warning), warning)

    return None if errors or unknown else whole


def _complete(admission: Admission, obj: JsonObject, old: JsonObject | None) -> tuple[JsonObject, list[str]]:
    """Apply CRD defaults, webhook defaults and CRD defaults again, in the API server's order. Also return warnings."""
    written = copied(obj)
    admission.kind.structural.prune(written)
    admission.kind.structural.default(written)

    whole = admission.complete(written, old)
    admission.kind.structural.default(whole)
    return whole, override_warnings(admission.kind, written, whole)


def _with_defaults(obj: JsonObject) -> JsonObject:
    meta = dict(obj.get("metadata") or {})
    meta["namespace"] = str(meta.get("namespace") or "default")
    generated = f"{meta['generateName']}xxxxx" if meta.get("generateName") else ""
    meta["name"] = str(meta.get("name") or generated)
    return {**obj, "metadata": meta}


def _key(obj: JsonObject) -> Key:
    meta = obj.get("metadata") or {}
    return Key(str(meta.get("namespace") or "default"), str(meta.get("name") or ""))


def _type_of(obj: JsonObject) -> tuple[str, str]:
    return obj["apiVersion"].rpartition("/")[0], obj["kind"]


def _name_errors(key: Key) -> list[FieldError]:
    if not key.name:
        return [required("metadata.name", "name or generateName is required")]
    found = [invalid("metadata.name", key.name, text) for text in names.dns1123_subdomain(key.name)]
    return found + [invalid("metadata.namespace", key.namespace, text) for text in names.dns1123_label(key.namespace)]


def _misspelt_group(obj: JsonObject, admissions: Sequence[Admission]) -> str:
    """The apiVersion that was probably meant, or "". Other operators have kinds named Keystone and Cinder too."""
    group = _type_of(obj)[0] or (obj["apiVersion"] if "." in obj["apiVersion"] else "")
    for kind in (admission.kind for admission in admissions if admission.kind.kind == obj["kind"]):
        import difflib

        alike = difflib.SequenceMatcher(None, group.lower(), kind.group).ratio() >= _SIMILAR_GROUP
        if alike or not group or _SIMILAR.search(group):
            return kind.resource.api_version
    return ""


def _unknown_kind(obj: JsonObject, admissions: Sequence[Admission]) -> str:
    if objects := _UNSUPPORTED_KINDS.get(obj["kind"]):
        fix = "remove the resource, and manage them on Pocket-ID's admin page, where Moorage leaves them alone"
        return f"{obj['kind']} is not supported, because Moorage does not manage {objects}; {fix}"

    known = [a.kind.kind for a in admissions]
    hint = did_you_mean(obj["kind"], known) or f"known kinds: {', '.join(known)}"
    return f"no kind {obj['kind']} in {obj['apiVersion']}; {hint}"


def _nearest(path: str, schema: JsonObject) -> str:
    node = schema
    *parents, last = path.split(".")
    for part in parents:
        node = node.get("properties", {}).get(re.sub(r"\[\d+\]$", "", part), {})
        node = node.get("items", node)
    return did_you_mean(last, node.get("properties") or ())
