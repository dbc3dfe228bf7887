"""Find the spec fields that an edit changed."""

from collections.abc import Iterator

from pydantic import BaseModel

from moorage.keystone.types.backend import KeystoneIdentityBackend


def changed_fields(before: KeystoneIdentityBackend, after: KeystoneIdentityBackend) -> tuple[str, ...]:
    return tuple(_differences("spec", before.spec, after.spec))


def _differences(path: str, before: object, after: object) -> Iterator[str]:
    if before == after:
        return
    if path.endswith("Ref") or not isinstance(before, BaseModel) or not isinstance(after, BaseModel):
        yield path
        return

    for name, field in type(after).model_fields.items():
        yield from _differences(f"{path}.{field.alias or name}", getattr(before, name), getattr(after, name))
