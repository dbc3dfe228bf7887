"""Validate a backend's volume types, alone and against those of the other backends of its Cinder."""

import re
from collections.abc import Iterator, Sequence

from moorage.cinder.scripts.patches.type_guards import BACKEND_NAME_KEYS, STOCK_DEFAULT
from moorage.cinder.types.backend import VolumeType
from moorage.core.meta import JsonObject, text_at
from moorage.schema.fielderror import duplicate, forbidden, invalid
from moorage.schema.review import Finding, Remark, Review

from .overlaps import declared_types, neighbors

_MAX_TEXT = 255
"""The width of the columns for an extra spec's key and value."""
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._ -]*(?<! )")
"""Cinder accepts more, but its database takes some other characters for equal, and ignores a space at the end."""


def check_types(types: Sequence[VolumeType] | None, review: Review) -> Iterator[Finding]:
    others = [
        (f"backend {text_at(other, 'metadata', 'name')}", item)
        for other in neighbors(review.object, review.siblings)
        for item in declared_types(other)
    ]
    owners = {text_at(item, "name").lower(): owner for owner, item in others}
    default_owner = next((owner for owner, item in others if item.get("default")), None)

    for index, volume_type in enumerate(types or ()):
        path = f"spec.volumeTypes[{index}]"
        yield from _check_name(f"{path}.name", volume_type.name)
        if owner := owners.get(volume_type.name.lower()):
            yield duplicate(f"{path}.name", volume_type.name, f"{owner} has a type of this name; choose another")
        owners[volume_type.name.lower()] = path

        if volume_type.default:
            yield from _check_default(f"{path}.default", volume_type, default_owner, review.parent)
            default_owner = path
        yield from _check_extra_specs(f"{path}.extraSpecs", volume_type.extra_specs or {})

    yield from _edit_warnings(types, review)


def _check_name(path: str, name: str) -> Iterator[Finding]:
    if name.upper() == STOCK_DEFAULT:
        yield invalid(path, name, "is Cinder's own type; to replace it, give another type `default: true`")
    elif not _NAME.fullmatch(name):
        detail = "must start with a letter or digit, and have only A to Z, a to z, digits, . _ - and inner spaces"
        yield invalid(path, name, detail)


def _check_default(
    path: str, volume_type: VolumeType, owner: str | None, cinder: JsonObject | None
) -> Iterator[Finding]:
    if volume_type.private:
        yield forbidden(path, "the default type must be public, because every project gets it; remove `private: true`")
    if owner:
        yield forbidden(path, f"a Cinder has one default type, and {owner} has it; remove `default` there first")
    if _configured_default(cinder):
        yield f"{path}: replaces default_volume_type in the Cinder's spec.extraConfig; remove that option"


def _configured_default(cinder: JsonObject | None) -> str:
    return text_at(cinder, "spec", "extraConfig", "DEFAULT", "default_volume_type")


def _check_extra_specs(path: str, specs: dict[str, str]) -> Iterator[Finding]:
    for key, value in specs.items():
        if key.lower() in BACKEND_NAME_KEYS or key.lower().startswith("moorage:"):
            yield forbidden(f"{path}[{key}]", "is set by Moorage; remove it")
        elif not 0 < len(key) <= _MAX_TEXT or not all(
            char.isascii() and (char.isalnum() or char in "_.:-") for char in key
        ):
            yield invalid(f"{path}[{key}]", key, f"the key must have 1 to {_MAX_TEXT} letters, digits and _ . : -")
        elif len(value) > _MAX_TEXT:
            yield forbidden(f"{path}[{key}]", f"has {len(value)} characters; shorten it to at most {_MAX_TEXT}")


def _edit_warnings(types: Sequence[VolumeType] | None, review: Review) -> Iterator[str]:
    """Warn about lines that may be lost, and remark on the written edits that open or close a type."""
    stored = declared_types(review.old or {})
    declared = {item.name.lower(): (f"spec.volumeTypes[{index}]", item) for index, item in enumerate(types or ())}

    for before in stored:
        name = text_at(before, "name")
        if name.lower() not in declared:
            yield _removal(name, review.parent, is_list_lost=types is None)
            continue

        path, after = declared[name.lower()]
        if before.get("private") and after.private is None:
            yield f'{path}.private: "{name}" stays private; write `private: false` to open it'
        elif before.get("private") and not after.private:
            yield Remark(f'{path}.private: "{name}" becomes public, so every project can use it and this backend')

    if stored and all(item.get("private") for item in stored):
        known = {text_at(item, "name").lower() for item in stored}
        for name, (path, item) in declared.items():
            if name not in known and not item.private:
                yield Remark(f'{path}: "{item.name}" is the first public type, so every project can use this backend')


def _removal(name: str, cinder: JsonObject | None, *, is_list_lost: bool) -> str:
    subject = f'spec.volumeTypes: the removed type "{name}"'
    if name.lower() == _configured_default(cinder).lower():
        return (
            f"{subject} stays while default_volume_type in the Cinder's spec.extraConfig names it; remove that option"
        )

    text = (
        f"{subject} is closed, and deleted once it is unused. Projects keep its volumes, but only an administrator can"
        " extend, snapshot or retype them"
    )
    return f"{text}. If you mean that, write volumeTypes: []" if is_list_lost else Remark(text)
