"""Load mapping rules from a backend manifest or from Keystone's mapping JSON."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from moorage.app.systems import admissions_of
from moorage.core.errors import InputError, RefusedError
from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.core.yamltext import Unreadable, load_all
from moorage.keystone.mapping.schema import fault
from moorage.keystone.types.backend import KIND
from moorage.runtime import manifests
from moorage.runtime.offline import lint


def load_rules(file: str, name: str | None) -> Any:
    """Return a list of Keystone rules, or the spec of the selected backend."""
    if file != "-" and Path(file).is_dir():
        given = manifests.read([file])
    else:
        text = manifests.text_of(file)
        bare = _bare(text)
        if bare is not None:
            return _checked_rules(file, bare)
        given = manifests.parsed(text, file)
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


def _bare(text: str) -> Any:
    """Return the rules from any of Keystone's JSON forms, or None for a manifest."""
    try:
        first = next(iter(load_all(text)), None)
    except Unreadable:
        return None
    if isinstance(first, dict) and "apiVersion" not in first:
        inner = first.get("mapping", first)
        return inner.get("rules") if isinstance(inner, dict) else None
    return first if isinstance(first, list) else None


def _checked_rules(file: str, rules: Any) -> list[JsonObject]:
    why = fault(rules)
    if why:
        raise InputError(file, why, "Write rules as Keystone's mapping API takes them")
    return list(rules)


def _declared(file: str, obj: JsonObject) -> Any:
    """Return the spec after admission. A refused backend would never reach Keystone, so that is an error."""
    result = lint([(file, 1, obj)], (), admissions_of([KIND.kind]))
    errors = [item.message for item in result.findings if item.severity == "error"]
    if errors:
        raise RefusedError(file, "; ".join(map(printable, errors)), "See `moorage lint`")
    warnings = [item.message for item in result.findings if item.message.startswith("spec.mappings")]
    for warning in warnings:
        click.echo(printable(f"warning: {warning}"), err=True)
    return KIND.parse(result.admitted[0]).spec
