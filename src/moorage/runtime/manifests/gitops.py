"""Recognize what a GitOps folder holds besides plain resources: Kustomize and Helm files, SOPS and placeholders."""

import os
import re
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from moorage.core.meta import JsonObject
from moorage.core.yamltext import Unreadable, decode, false_space, load_all
from moorage.process.files import LARGE_FILE, read_limited

NO_RESOURCE: Final = "not a Kubernetes resource"
KUSTOMIZATIONS: Final = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_FLUX_GROUP: Final = "kustomize.toolkit.fluxcd.io"
_PLACEHOLDER: Final = re.compile(r"(?<!\$)\$\{[A-Za-z_]\w*(?:[:=#%/^,-][^{}]{0,200})?\}")
_LIMITING_LISTS: Final = ("allowedUserGroups", "maxRoles")
"""Lists without which a new resource has no limit."""
_PROSE: Final = ("description", "spec.name", "displayName", "friendlyName", "firstName", "lastName", ".value")
_MAPS: Final = ("data", "stringData", "binaryData", "labels", "annotations")


def tool_file(file: Path, text: str, fragments: Collection[Path]) -> str:
    """Say why a file is input for Kustomize or Helm rather than a resource, or return ""."""
    if file.name in KUSTOMIZATIONS and _FLUX_GROUP not in text:
        return (
            f"Kustomize settings are not applied; to use them, pipe in the output of `kubectl kustomize {file.parent}`"
        )
    if fragments and file.resolve() in fragments:
        return "a Kustomize patch or generator input"
    if "{{" in text:
        for folder in file.absolute().parents:
            if folder.name == "templates" and (folder.parent / "Chart.yaml").is_file():
                return "a Helm template; to use it, pipe in the output of `helm template`"
    return ""


def is_values(file: Path) -> bool:
    """Whether the name is customary for the settings of Helm or SOPS."""
    return "values" in file.stem or file.name in ("Chart.yaml", ".sops.yaml")


def resembles_resource(document: object) -> bool:
    """Whether a document was meant as a resource, even if it is incomplete. Helm values may have one of these keys."""
    if isinstance(document, list):
        return any(map(resembles_resource, document))
    return len(_resource_keys(document)) > 1


def _resource_keys(document: object) -> set[str]:
    keys = {key.lower() for key in document} if isinstance(document, dict) else set()
    return keys & {"apiversion", "kind", "metadata", "spec"}


def may_declare_resources(file: Path, text: str, folder: Path | None) -> bool:
    """Whether a skipped file may be a damaged, templated or encrypted manifest, or may include others."""
    try:
        documents = [document for document in load_all(text) if document is not None]
    except Unreadable:
        return True

    if file.name in KUSTOMIZATIONS:
        return not all(_includes_only_from(folder, file, settings) for settings in documents)
    return any(_may_be_resource(document, file) for document in documents)


def _may_be_resource(document: object, file: Path) -> bool:
    if not isinstance(document, dict | list):  # such as an Ansible vault, or a pointer of Git LFS
        return True
    if "moorageState" in document:  # the file of `apply --state`
        return False
    if has_key(document, "keystoneRef"):
        return True
    return not is_values(file) and ("sops" in document or bool(_resource_keys(document)))


def _includes_only_from(folder: Path | None, file: Path, settings: object) -> bool:
    """Whether all resources of a kustomization are in the folder that is being read."""
    if folder is None or not isinstance(settings, dict) or settings.keys() & {"helmCharts", "generators"}:
        return False

    lists = [settings.get(field) or [] for field in ("resources", "bases", "components")]
    if not all(isinstance(names, list) for names in lists):
        return False

    paths = [file.parent / str(name) for names in lists for name in names]
    return all(os.path.exists(path) and path.resolve().is_relative_to(folder.resolve()) for path in paths)


def has_key(value: object, key: str) -> bool:
    """Whether a document has this key at any depth."""
    if isinstance(value, dict):
        return key in value or has_key(list(value.values()), key)
    return isinstance(value, list) and any(has_key(item, key) for item in value)


def kustomize_fragments(files: Iterable[Path]) -> set[Path]:
    """The files that these kustomizations use as patches or as data. They are not complete resources."""
    found: set[Path] = set()
    for file in files:
        if file.name in KUSTOMIZATIONS:
            with suppress(OSError, UnicodeDecodeError, Unreadable, AttributeError, TypeError):  # kustomize reports it
                for settings in load_all(decode(read_limited(file, LARGE_FILE))):
                    found.update((file.parent / name).resolve() for name in _fragment_names(settings))
    return found


def _fragment_names(settings: JsonObject) -> Iterator[str]:
    yield from (name for name in settings.get("patchesStrategicMerge") or () if "\n" not in name)
    for patch in (*(settings.get("patches") or ()), *(settings.get("patchesJson6902") or ())):
        if name := patch if isinstance(patch, str) else patch.get("path"):
            yield name
    for generator in (*(settings.get("configMapGenerator") or ()), *(settings.get("secretGenerator") or ())):
        yield from (entry.rpartition("=")[2] for entry in generator.get("files") or ())


def is_ciphertext(value: object) -> bool:
    return isinstance(value, str) and value.startswith("ENC[AES256_GCM,")


def is_encrypted(obj: JsonObject) -> bool:
    """Whether SOPS encrypted the object. Kustomize can drop the `sops` block, so a Secret's values count too."""
    maps = [obj[name] for name in ("data", "stringData") if isinstance(obj.get(name), dict)]
    return isinstance(obj.get("sops"), dict) or any(is_ciphertext(value) for data in maps for value in data.values())


def null_limits(obj: JsonObject) -> Iterator[tuple[str, str, str]]:
    """Yield the path, rule and message for each list that looks like a limit but is none, as after a comment."""
    spec = obj.get("spec")
    for name in _LIMITING_LISTS:
        if isinstance(spec, dict) and spec.get(name, ()) is None:
            why = "YAML reads no value here, which sets no limit; write a list, or remove the line"
            yield f"spec.{name}", "NullValue", f"spec.{name}: {why}"


def suspect_values(obj: JsonObject) -> Iterator[tuple[str, str, str]]:
    """Yield the path, rule and message for each value that is probably not what its author meant."""
    plain = obj.get("stringData")
    for path in (f"stringData[{key}]" for key in plain if plain[key] is None) if isinstance(plain, dict) else ():
        yield path, "NullValue", f"{path}: YAML reads no value here; put one that starts with & or # in quotes"
    for path, text in _texts({name: part for name, part in obj.items() if name != "status"}, ""):
        if path.startswith(("metadata.annotations", "metadata.managedFields")):
            continue
        if space := false_space(text, prose="\n" in text or obj["kind"] == "ConfigMap" or path.endswith(_PROSE)):
            yield path, "InvisibleCharacter", f"{path}: has {space}, which YAML reads as text; remove or replace it"
        found = _PLACEHOLDER.findall(text)
        if not found or (obj["kind"] == "ConfigMap" and "\n" in text):  # probably a script
            continue
        # Part of a password may look like a placeholder.
        shown = "" if obj["kind"] == "Secret" and found != [text] else " " + ", ".join(map(_without_default, found))
        fix = "substitute it first, for example with envsubst"
        yield path, "Placeholder", f"{path}: has the placeholder{shown}, which is read literally; {fix}"


def _without_default(placeholder: str) -> str:
    return re.sub(r"(?s)(?<=\w)\W.*", "}", placeholder)


def _texts(value: Any, path: str) -> Iterator[tuple[str, str]]:
    if isinstance(value, str):
        if "${" in value or not value.isascii():
            yield path, value
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _texts(item, f"{path}[{index}]")
    elif isinstance(value, dict):
        is_map = path.rpartition(".")[2] in _MAPS
        for name, item in value.items():
            yield from _texts(item, f"{path}[{name}]" if is_map else f"{path}.{name}".lstrip("."))
