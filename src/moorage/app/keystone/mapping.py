"""Load mapping rules from a backend manifest or from Keystone's mapping JSON."""

from pathlib import Path
from typing import Any, NamedTuple

import click

from moorage.app.systems import admissions_of
from moorage.core.errors import InputError, RefusedError
from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.core.yamltext import Unreadable, load_all
from moorage.keystone.mapping.rules import Schema, honors_domains, revokes_roles, version_for
from moorage.keystone.mapping.schema import fault
from moorage.keystone.types.backend import KIND
from moorage.runtime.manifests import files as manifest_files
from moorage.runtime.manifests.offline import lint


class KeystoneMapping(NamedTuple):
    """Rules in Keystone's JSON format."""

    rules: list[JsonObject]
    version: str

    @property
    def schema_2(self) -> bool:
        return honors_domains(self.version)

    @property
    def revokes(self) -> bool:
        return revokes_roles(self.version)


def load_rules(file: str, name: str | None) -> Any:
    """Return a KeystoneMapping, or the spec of the selected backend."""
    if file != "-" and Path(file).is_dir():
        given, notes, _ = manifest_files.load([file])
        for note in notes:
            click.echo(printable(str(note)), err=True)
    else:
        text = manifest_files.text_of(file)
        bare = _bare(text)
        if bare is not None:
            return _checked_rules(file, *bare)
        given = manifest_files.parsed(text, file)

    found = [item for item in given if item.kind == "KeystoneIdentityBackend"]
    federated = [item for item in found if (item.object.get("spec") or {}).get("type") != "LDAP"]
    chosen = [item for item in federated if name in (None, item.key.name)]

    if not federated:
        what = (
            "contains LDAP backends only, and those have no mapping" if found else "contains no KeystoneIdentityBackend"
        )
        raise InputError(file, what, "Give a file with a backend of type OIDC or SAML")
    if len(chosen) != 1:
        names = ", ".join(item.key.name for item in federated)
        raise InputError(file, f"OIDC and SAML backends in it: {names}", "Choose one with --name")

    return _declared(file, chosen[0].object)


def mapping_in(file: str, text: str) -> KeystoneMapping:
    """Parse one mapping in any of Keystone's JSON forms, or raise InputError."""
    try:
        count = sum(document is not None for document in load_all(text))
    except Unreadable as error:
        raise InputError(f"{file}:{error.line}:{error.column}", error.why, "Correct the syntax there") from error
    if count != 1 or (bare := _bare(text)) is None:
        raise InputError(file, "is not a single mapping", "Give the output of `openstack mapping show NAME -f json`")
    return _checked_rules(file, *bare)


def _bare(text: str) -> tuple[Any, Any] | None:
    """Return the rules and schema version from any of Keystone's JSON forms, or None for a manifest."""
    try:
        first = next(iter(load_all(text)), None)
    except Unreadable:
        return None
    if isinstance(first, dict) and "apiVersion" not in first:
        inner = first.get("mapping", first)
        has_rules = isinstance(inner, dict) and inner.get("rules") is not None
        return (inner["rules"], inner.get("schema_version")) if has_rules else None
    return (first, None) if isinstance(first, list) else None


def _checked_rules(file: str, rules: Any, version: Any) -> KeystoneMapping:
    """Validate mapping rules and return them with their schema version, or raise InputError.

    Without a declared version, assume the lowest that allows the rules. Schema 3.0 must be declared.
    """
    if version and str(version) not in ("1.0", "2.0", "3.0"):
        raise InputError(file, "schema_version is unknown", 'Write "1.0", "2.0" or "3.0"')
    why = fault(rules, schema_2=str(version) != "1.0", schema_3=str(version) == "3.0")
    if why and not fault(rules, schema_3=True) and fault(rules, schema_2=True):
        raise InputError(file, why, 'Write {"schema_version": "3.0", "rules": [...]}')
    if why:
        raise InputError(file, why, "Write rules as Keystone's mapping API takes them")
    return KeystoneMapping(list(rules), version_for(rules, Schema(str(version or ""))))


def _declared(file: str, obj: JsonObject) -> Any:
    """Return the spec after admission. A refused backend would never reach Keystone, so that is an error."""
    result = lint([(file, 1, obj)], (), admissions_of([KIND.kind]))
    errors = [item.message for item in result.findings if item.severity == "error"]
    if errors:
        raise RefusedError(file, "; ".join(map(printable, errors)), "See `moorage lint`")
    warnings = [item.message for item in result.findings if item.path.startswith("spec.mappings")]
    for warning in warnings:
        click.echo(printable(f"warning: {warning}"), err=True)
    return KIND.parse(result.admitted[0]).spec
