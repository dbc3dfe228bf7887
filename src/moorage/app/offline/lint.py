"""Validate manifests of all systems offline."""

import unicodedata
from collections.abc import Iterator, Sequence

from moorage.app.offline.limits import with_way_on
from moorage.app.offline.team_files import edited_team_files
from moorage.app.systems import admissions_of
from moorage.core.masked_text import MASKED, masked_fields
from moorage.core.meta import JsonObject, Key, value_at
from moorage.core.redaction import REDACTED
from moorage.core.spelling import correction
from moorage.core.unfilled import unfilled
from moorage.runtime.manifests import files as manifest_files
from moorage.runtime.manifests import gitops
from moorage.runtime.manifests.definitions import Override, keep_last
from moorage.runtime.manifests.files import Manifest, Note
from moorage.runtime.manifests.notes import Blocked
from moorage.runtime.manifests.offline import (
    LATE_REFUSAL,
    REMARK,
    Finding,
    LintResult,
    RoleChange,
    kinds_in,
    lint,
    path_of,
    rule_of,
)
from moorage.schema.fielderror import FieldError

_DATA_KINDS = ("Secret", "ConfigMap")
_CINDER_KINDS = frozenset({"Cinder", "CinderBackend", "CinderBackupBackend"})
_PROJECT = "KeystoneProject"
_ROLE_KINDS = frozenset({"KeystoneIdentityBackend", _PROJECT})
_REMOVED = "is only in the old manifests, so a sync that prunes would delete it"
_PLAIN_METADATA = frozenset({"name", "namespace"})


def lint_files(paths: Sequence[str], old: Sequence[str], *, prune: bool = False, upgrade: bool = False) -> LintResult:
    """Lint the manifests in `paths` as an update of those in `old`.

    `prune` declares that `paths` is complete, so that objects found only in `old` would be deleted. `upgrade` adds
    the lines to write before an upgrade from the previous release.
    """
    given, notes, overrides = manifest_files.load(paths)
    notes += map(_overridden, overrides)
    old_notes: list[Note] = []
    stored = _read_old(old, old_notes)
    notes += (Note(*note) for note in old_notes)  # an edit may be the repair of a blocked file
    result = lint_manifests(given, [item.object for item in stored])

    findings = [_with_severity(finding) for finding in result.findings if finding.rule != REMARK]
    notes += (_as_note(finding) for finding in result.findings if finding.rule == REMARK)
    notes += edited_team_files(given, paths, stored, old)
    findings += (_team_file_error(note) for note in notes if isinstance(note, Blocked))
    notes = [note for note in notes if not isinstance(note, Blocked)]
    if upgrade:
        findings += _upgrade_warnings(given)

    notes += _curly_quotes(given)
    kept = {(item.kind, item.key) for item in given}
    for item in stored:
        if (item.kind, item.key) in kept:
            continue
        if not prune:
            notes.append(Note(item.file, f"{item.kind} {item.key.name} {_REMOVED}"))
        elif item.kind == _PROJECT:  # this offboards a team and deletes no data, so it must pass --strict
            notes.append(Note(item.file, f"{item.kind} {item.key.name} {_removal(item)}"))
        else:
            findings.append(Finding.at(item, "warning", "", "Removed", _removal(item)))

    is_listed = bool(old) and result.valid()
    roles = _role_changes(given, stored) if is_listed else ()
    result = result._replace(findings=tuple(findings), notes=tuple(notes), roles=roles)
    if any(item.kind == _PROJECT for item in (*given, *stored)):
        return _with_project_changes(result, given, stored, prune=prune, is_listed=is_listed)
    return result


def _with_project_changes(
    result: LintResult, given: Sequence[Manifest], stored: Sequence[Manifest], *, prune: bool, is_listed: bool
) -> LintResult:
    from . import project_changes  # loads Keystone's models

    findings = project_changes.without_moved_roles(result.findings, given, stored)
    findings += project_changes.outlasting_roles(given, stored, prune=prune)
    findings += project_changes.replaced_projects(given, stored)

    notes = (*result.notes, *project_changes.repetition_notes(given))
    settings = tuple(project_changes.setting_changes(given, stored)) if is_listed else ()
    return result._replace(findings=tuple(findings), notes=notes, settings=settings)


def _team_file_error(note: Note) -> Finding:
    return Finding(note.file, 1, "", "", "", "error", path_of(note.message), "TeamFile", note.message)


def _with_severity(finding: Finding) -> Finding:
    return finding._replace(severity="error") if finding.rule == LATE_REFUSAL else finding


def _as_note(finding: Finding) -> Note:
    return Note(finding.file, f"{finding.kind} {finding.name}: {finding.message}")


def _role_changes(given: Sequence[Manifest], stored: Sequence[Manifest]) -> tuple[RoleChange, ...]:
    if _ROLE_KINDS.isdisjoint(item.kind for item in (*given, *stored)):
        return ()

    from .role_changes import role_changes  # loads Keystone's models

    return tuple(role_changes(given, stored))


def _upgrade_warnings(given: Sequence[Manifest]) -> Iterator[Finding]:
    """Admit the manifests as stored objects, so that a value which is refused when new hides no other line."""
    from moorage.pocketid.changed_defaults import of_resource  # loads Pocket-ID's models

    stored = _admit(given, [item.object for item in given])
    places = {(item.kind, item.key): item for item in given}

    for obj in stored.admitted:
        if item := places.get((obj["kind"], Manifest("", 0, obj).key)):
            for changed in of_resource(obj):
                yield Finding.at(item, "warning", changed.path, "Upgrade", str(changed))


def _curly_quotes(given: Sequence[Manifest]) -> Iterator[Note]:
    """Yield a note for each `stringData` value that starts with a curly quote.

    The quotes may be intended, so they must not fail --strict.
    """
    for item in given:
        values = item.object.get("stringData")
        for key, value in values.items() if isinstance(values, dict) else ():
            if isinstance(value, str) and value.startswith(tuple("\u2018\u2019\u201c\u201d\u201e")):
                why = "curly quotes become part of the value; use straight ones"
                yield Note(item.file, f"{item.kind} {item.key.name}: stringData[{key}]: {why}")


def _read_old(paths: Sequence[str], notes: list[Note]) -> list[Manifest]:
    """Read the manifests of `--old`, keeping the last of any duplicates.

    A conflict among them is only a note, or the commit that resolves it would fail.
    """
    stored, overrides = keep_last(item for path in paths for item in manifest_files.read_path(path, notes))
    notes += map(_overridden, overrides)
    return stored


def _overridden(override: Override) -> Note:
    return Note(override.later.file, f"{override.label}: {override}")


def _removal(item: Manifest) -> str:
    from moorage.app.resources.deletion_effects import declared_effects  # slow to load

    return "; that ".join((_REMOVED, *declared_effects(item.object)))


def lint_manifests(given: Sequence[Manifest], stored: Sequence[JsonObject]) -> LintResult:
    result = _admit(given, stored)
    late = [finding for finding in _release_findings(result, given, stored) if finding not in result.findings]
    late += (*_kind_warnings(given), *_combination_warnings(result, given, stored), *_secret_warnings(result, given))
    late += _user_id_warnings(result, given)
    return result._replace(findings=(*result.findings, *late))


def admit_files(paths: Sequence[str]) -> LintResult:
    """Run admission on the manifests in `paths`.

    Unlike `lint_files`, this omits the warnings about the content of Secrets, which rendering finds itself.
    """
    given, notes, overrides = manifest_files.load(paths)
    result = _admit(given, ())
    findings = (*result.findings, *(_team_file_error(note) for note in notes if isinstance(note, Blocked)))
    notes = [note for note in notes if not isinstance(note, Blocked)]
    return result._replace(findings=findings, notes=(*notes, *map(_overridden, overrides)))


def _admit(given: Sequence[Manifest], stored: Sequence[JsonObject]) -> LintResult:
    admissions = admissions_of(kinds_in((*(item.object for item in given), *stored)))
    ours = {(admission.kind.resource.api_version, admission.kind.kind) for admission in admissions}
    previous = {(obj["kind"], Manifest("", 0, obj).key): obj for obj in stored if _is_data(obj)}
    findings: list[Finding] = []
    passed: list[Manifest] = []
    refused = 0

    for item in given:
        is_ours = (item.object["apiVersion"], item.kind) in ours
        errors: Sequence[FieldError] = ()
        if masked := _masked_errors(item):
            findings += masked
            refused += is_ours
            continue

        if is_ours or _is_data(item.object):
            errors = _server_errors(item.object, previous.get((item.kind, item.key)))
            findings += [Finding.at(item, "error", error.path, error.type.value, error.message) for error in errors]
            findings += [
                Finding.at(item, "error", path, "Unfilled", f"{path}: is still the placeholder {text}")
                for path, text in unfilled(item.object)
            ]
            findings += [Finding.at(item, "error", *found) for found in gitops.null_limits(item.object)]
            findings += [Finding.at(item, "warning", *found) for found in gitops.suspect_values(item.object)]
        elif meant := _misspelt_data_kind(item.object):
            findings.append(
                Finding.at(item, "error", "kind", "UnknownKind", f"no kind {item.kind}; did you mean {meant}?")
            )

        if errors:
            refused += is_ours
        else:
            passed.append(item)

    # An ExternalKeystone's settings decide what its backends may set, and either kind's what its projects may.
    passed.sort(key=lambda item: (item.kind != "ExternalKeystone", item.kind == "KeystoneProject"))
    result = lint(passed, stored, admissions)

    order = {place: at for at, place in enumerate(dict.fromkeys((item.file, item.document) for item in given))}
    findings = sorted(
        map(with_way_on, (*findings, *result.findings)), key=lambda finding: order[finding.file, finding.document]
    )
    return result._replace(objects=result.objects + refused, findings=tuple(findings))


def _masked_errors(item: Manifest) -> list[Finding]:
    annotations = (item.object.get("metadata") or {}).get("annotations")
    if isinstance(annotations, dict) and REDACTED in annotations:
        path = f"metadata.annotations[{REDACTED}]"
        fix = "values were replaced by ***; get the object again with --show-secrets"
        return [Finding.at(item, "error", path, "Redacted", f"{path}: {fix}")]

    return [Finding.at(item, "error", path, "Redacted", f"{path}: {MASKED}") for path in masked_fields(item.object)]


def _is_data(obj: JsonObject) -> bool:
    return "/" not in obj["apiVersion"] and obj["kind"] in _DATA_KINDS


def _misspelt_data_kind(obj: JsonObject) -> str:
    if obj["apiVersion"] != "v1":
        return ""
    return correction(unicodedata.normalize("NFKC", obj["kind"]), _DATA_KINDS)


def _server_errors(obj: JsonObject, old: JsonObject | None) -> Sequence[FieldError]:
    """Apply the API server's own rules. They are slow to load, and a name and namespace alone do not need them."""
    meta = obj.get("metadata") or {}
    if not _is_data(obj) and meta.keys() <= _PLAIN_METADATA and all(isinstance(part, str) for part in meta.values()):
        return ()
    from moorage.app.offline import builtin_rules

    return builtin_rules.data_errors(obj, old) if _is_data(obj) else builtin_rules.metadata_errors(obj)


def _release_findings(result: LintResult, given: Sequence[Manifest], stored: Sequence[JsonObject]) -> Iterator[Finding]:
    """Check backends against a Keystone that follows them in the input, and so was unknown at their admission."""
    admitted = [Manifest("", 0, obj) for obj in result.admitted]
    keystones = {item.key: item.object for item in admitted if item.kind == "Keystone"}
    backends = [item for item in admitted if item.kind == "KeystoneIdentityBackend"]
    if not (keystones and backends):
        return
    from moorage.keystone.backend.admission import ADMISSION, release_errors, release_warnings

    places = {(item.kind, item.key): item for item in given}
    old = [Manifest("", 0, obj) for obj in stored if obj.get("kind") == ADMISSION.kind.kind]
    old_options = {item.key: item.object.get("spec", {}).get("extraOptions") for item in old}

    for backend in backends:
        spec = ADMISSION.kind.parse({**backend.object, "status": {}}).spec
        keystone = keystones.get(backend.key._replace(name=spec.keystone_ref.name))
        item = places.get((backend.kind, backend.key))
        if item is None or spec.keystone_ref.is_external:
            continue

        before = spec.model_copy(update={"extra_options": old_options.get(backend.key)})
        for error in release_errors(spec, keystone):
            if error not in release_errors(before, keystone):
                yield Finding.at(item, "error", error.path, str(error.cause()["reason"]), error.message)
        for text in release_warnings(spec, keystone):
            yield Finding.at(item, "warning", path_of(text), "Warning", text)


def _user_id_warnings(result: LintResult, given: Sequence[Manifest]) -> Iterator[Finding]:
    """Yield warnings about mapping rules that identify users by a name that can be reused.

    Admission does not repeat these at every apply, because a backend that has users should keep its rules.
    """
    admitted = (Manifest("", 0, obj) for obj in result.admitted if obj["kind"] == "KeystoneIdentityBackend")
    backends = [item for item in admitted if item.object["spec"].get("mappings")]
    if not backends:
        return
    from moorage.keystone.backend_settings.mappings.reusable_names import find_warnings
    from moorage.keystone.types.backend import KIND

    places = {(item.kind, item.key): item for item in given}
    for backend in backends:
        for text in find_warnings(KIND.parse({**backend.object, "status": {}}).spec):
            if item := places.get((backend.kind, backend.key)):
                yield Finding.at(item, "warning", path_of(text), "Warning", text)


def _kind_warnings(given: Sequence[Manifest]) -> Iterator[Finding]:
    """Warn about a forgotten `keystoneRef.kind`, which cannot be corrected once the backend exists."""
    keys = {kind: {item.key for item in given if item.kind == kind} for kind in ("Keystone", "ExternalKeystone")}
    if not (only_external := keys["ExternalKeystone"] - keys["Keystone"]):
        return
    from moorage.keystone.connection.reference import MISSING_KIND, is_external, keystone_key

    for item in given:
        if item.kind not in ("KeystoneIdentityBackend", "KeystoneProject") or is_external(item.object):
            continue
        if item.key._replace(name=keystone_key(item.object).name) in only_external:
            path = "spec.keystoneRef.kind"
            yield Finding.at(
                item, "warning", path, "Warning", f"{path}: the reference is to a Keystone; {MISSING_KIND}"
            )


def _combination_warnings(
    result: LintResult, given: Sequence[Manifest], stored: Sequence[JsonObject]
) -> Iterator[Finding]:
    places = {(item.kind, item.key): item for item in given}
    for kind, key, text in _suspect_combinations(result, stored):
        if item := places.get((kind, key)):
            yield Finding.at(item, "warning", path_of(text), rule_of(text), text)


def _suspect_combinations(result: LintResult, stored: Sequence[JsonObject]) -> Iterator[tuple[str, Key, str]]:
    """Import a system only if the input has one of its kinds."""
    kinds = {obj["kind"] for obj in result.admitted}
    if kinds & _CINDER_KINDS:
        from moorage.cinder.service.validation import combinations

        yield from combinations.find_warnings(result.admitted)
    if any(value_at(obj, "spec", "policyOverrides", "configMapRef") for obj in result.admitted):
        from moorage.openstack.config import policy

        yield from policy.config_map_warnings(result.admitted, result.others)
    if "PocketIDUserGroup" in kinds:
        from moorage.pocketid.usergroup import hints

        yield from hints.find_warnings(result.admitted)
    if {"PocketIDAPI", "PocketIDInstance"} <= kinds:
        from moorage.pocketid.api import reserved

        yield from reserved.find_warnings(result.admitted, stored)


def _secret_warnings(result: LintResult, given: Sequence[Manifest]) -> Iterator[Finding]:
    """Report problems with the input's Secrets on the resources that reference them."""
    places = {(item.kind, item.key): item for item in reversed(given)}
    for kind, key, why in _unusable_secrets(result):
        if item := places.get((kind, key)):
            yield Finding.at(item, "warning", why.partition(":")[0], "Secret", why)


def _unusable_secrets(result: LintResult) -> Iterator[tuple[str, Key, str]]:
    """Import a system only if the input has one of its kinds."""
    kinds = {obj["kind"] for obj in result.admitted}
    if "KeystoneIdentityBackend" in kinds:
        from moorage.keystone import secret_warnings as keystone

        for key, why in keystone.find_secret_warnings(result.admitted, result.others):
            yield "KeystoneIdentityBackend", key, why
    if any(value_at(obj, "spec", "passwordRotation") for obj in result.admitted):
        from moorage.keystone.secret_warnings import find_rotation_warnings

        yield from (("Keystone", *found) for found in find_rotation_warnings(result.admitted, result.others))
    if kinds & _CINDER_KINDS:
        from moorage.cinder import secret_warnings as cinder

        yield from cinder.find_secret_warnings(result.admitted, result.others)
