"""Import Keystone domain files and mappings, and validate the resulting backends."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from moorage.app.lint import lint_manifests
from moorage.app.mapping import mapping_in
from moorage.core import names
from moorage.core.errors import InputError
from moorage.core.meta import Key
from moorage.core.unfilled import MARKER, placeholder, unfilled
from moorage.core.yamlwrite import dump_all
from moorage.keystone.importing import conf_file, federation, ldap
from moorage.keystone.importing.result import Imported
from moorage.runtime import manifests

_DOMAIN_FILE: Final = re.compile(r"keystone\.(.+)\.conf")
_JSON_START: Final = re.compile(r"\s*(\{|\[\s*[{\]])")
_STAND_IN: Final = "unfilled.example.org"


@dataclass(frozen=True, slots=True)
class ImportOptions:
    keystone: str
    namespace: str
    name: str | None
    domain: str | None
    provider: federation.Provider


def import_files(files: Sequence[str], options: ImportOptions) -> dict[str, Imported]:
    """Return the result for each file, or raise InputError."""
    for option, value in (
        ("--keystone", options.keystone),
        ("--namespace", options.namespace),
        ("--name", options.name),
    ):
        if value is not None and (problems := names.dns1123_label(value)):
            raise InputError(f"{option} {value!r}", problems[0])
    if len(files) > 1 and (options.name or options.domain or options.provider.issuer):
        raise InputError("--name, --domain and --issuer", "describe one file", "Import the files one at a time")
    results: dict[str, Imported] = {}
    for file in files:
        result = _import_file(file, options)
        if other := next((name for name, found in results.items() if found.key == result.key), None):
            why = f"would get the same name as {other}, {result.key.name}"
            raise InputError(file, why, "Import it separately with --name")
        results[file] = result
    _validate(results)
    return results


def _import_file(file: str, options: ImportOptions) -> Imported:
    text, path = manifests.text_of(file), Path(file)
    if _JSON_START.match(text) or path.suffix.lower() in (".json", ".yaml", ".yml"):
        mapping = mapping_in(file, text)
        domain = options.domain or placeholder("the name of the provider's existing domain")
        result = _start(options, options.domain or path.stem, domain)
        federation.convert(file, mapping.rules, options.provider, result, schema_2=mapping.schema_2)
        return result
    settings = conf_file.parse(file, text)
    named = _DOMAIN_FILE.fullmatch(path.name)
    if not (domain := options.domain or (named[1] if named else "")):
        raise InputError(file, "the file is not named keystone.DOMAIN.conf", "Name the domain with --domain")
    result = _start(options, domain, domain)
    ldap.convert(file, settings, result, lambda name: manifests.text_of(str(path.parent.absolute() / name)))
    return result


def _start(options: ImportOptions, title: str, domain: str) -> Imported:
    name = options.name or re.sub(r"[^a-z0-9]+", "-", title.lower())[:63].strip("-") or "imported"
    return Imported(Key(options.namespace, name), options.keystone, domain)


def _validate(results: Mapping[str, Imported]) -> None:
    """Add the admission findings. Placeholders get valid stand-ins, or they would hide the other errors."""
    given = []
    for number, (file, result) in enumerate(results.items()):
        host = f"{number}.{_STAND_IN}"
        backend = json.loads(MARKER.sub(f"https://{host}", json.dumps(result.backend)))
        if MARKER.fullmatch(result.domain):
            backend["spec"]["domain"]["name"] = host
        given.append(manifests.Manifest(file, 1, backend))
    for finding in lint_manifests(given, ()).findings:
        if _STAND_IN not in finding.message:
            result = results[finding.file]
            (result.left_out if finding.severity == "error" else result.notes).append(finding.message)


def to_fill_in(result: Imported) -> list[str]:
    """Describe each placeholder in the manifests."""
    return [
        f"{obj['kind']} {obj['metadata']['name']}: {path}: {text}"
        for obj in (*result.secrets, result.backend)
        for path, text in unfilled(obj)
    ]


def files_of(results: Mapping[str, Imported]) -> dict[str, str]:
    """Keep Secrets in a file of their own, so that the backend's file can be committed."""
    files = {}
    for result in results.values():
        if result.secrets:
            files[f"{result.key.name}.secrets.yaml"] = dump_all(result.secrets)
        files[f"{result.key.name}.yaml"] = dump_all([result.backend])
    return files
