"""Validate a backend's volume types, alone and against those of the other backends of its Cinder."""

from collections.abc import Iterator, Sequence

from moorage.cinder.scripts.patches.type_guards import BACKEND_NAME_KEYS
from moorage.cinder.types.backend import VolumeType
from moorage.core.meta import JsonObject, text_at, value_at
from moorage.schema.fielderror import duplicate, forbidden, invalid
from moorage.schema.review import Finding, Review

from .overlaps import declared_types, neighbors

_MAX_TEXT = 255
"""The width of the columns for an extra spec's key and value."""


def check_types(types: Sequence[VolumeType], review: Review) -> Iterator[Finding]:
    others = [
        (f"backend {text_at(other, 'metadata', 'name')}", item)
        for other in neighbors(review.object, review.siblings)
        for item in declared_types(other)
    ]
    owners = {text_at(item, "name").lower(): owner for owner, item in others}
    default_owner = next((owner for owner, item in others if item.get("default")), None)

    for index, volume_type in enumerate(types):
        path = f"spec.volumeTypes[{index}]"
        if owner := owners.get(volume_type.name.lower()):
            yield duplicate(f"{path}.name", volume_type.name, f"{owner} has a type of this name; choose another")
        owners[volume_type.name.lower()] = path

        if volume_type.default:
            yield from _check_default(f"{path}.default", volume_type, default_owner, review.parent)
            default_owner = path
        yield from _check_extra_specs(f"{path}.extraSpecs", volume_type.extra_specs or {})

    yield from _edit_warnings(types, review.old)


def _check_default(
    path: str, volume_type: VolumeType, owner: str | None, cinder: JsonObject | None
) -> Iterator[Finding]:
    if volume_type.private:
        yield forbidden(path, "the default type must be public, because every project gets it; remove `private: true`")
    if owner:
        yield forbidden(path, f"a Cinder has one default type, and {owner} has it; remove `default` there first")
    if value_at(cinder, "spec", "extraConfig", "DEFAULT", "default_volume_type"):
        yield f"{path}: replaces default_volume_type in the Cinder's spec.extraConfig; remove that option"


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


def _edit_warnings(types: Sequence[VolumeType], old: JsonObject | None) -> Iterator[str]:
    indices = {item.name.lower(): index for index, item in enumerate(types)}
    for before in declared_types(old or {}):
        name = text_at(before, "name")
        index = indices.get(name.lower())
        if index is None:
            yield (
                f'spec.volumeTypes: the removed type "{name}" is closed, and deleted once it is unused. Projects keep'
                " its volumes, but only an administrator can extend, snapshot or retype them"
            )
        elif before.get("private") and types[index].private is None:
            yield f'spec.volumeTypes[{index}].private: "{name}" stays private; write `private: false` to open it'
