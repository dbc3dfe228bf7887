"""Admission checks shared by all backend types."""

from collections.abc import Iterator
from typing import Final

from moorage.core.invisible import has_invisible
from moorage.openstack.types import SecretRef
from moorage.schema.fielderror import FieldError, invalid

_NOT_CONTROL: Final = "must not contain newline or carriage-return or any other control character"


def control_characters(path: str, value: str | None) -> Iterator[FieldError]:
    """Refuse a value with control or other invisible characters, because it must render as a single line of text."""
    if value is not None and has_invisible(value):
        yield invalid(path, value, _NOT_CONTROL)


def fixed_keys(path: str, ref: SecretRef | None, *keys: str) -> Iterator[FieldError]:
    """Refuse `key` in a reference to a Secret whose data keys are fixed."""
    if ref is not None and ref.key:
        are = "data keys are fixed" if len(keys) > 1 else "data key is fixed"
        yield invalid(f"{path}.key", ref.key, f"{are} ({', '.join(keys)}): leave key empty")
