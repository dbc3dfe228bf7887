"""Base classes and field types shared by request bodies and stored records."""

import re
from datetime import UTC, datetime
from typing import Annotated, Final, Self

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, model_validator

from moorage.core.invisible import has_invisible

ID_PATTERN: Final = r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}"
SERVICE_TYPE_PATTERN: Final = r"[a-z0-9][a-z0-9_-]{0,63}"
PRIVILEGED_ROLES: Final = ("admin", "service")
"""Many APIs treat these roles as cloud-wide, whatever the project of the token."""
_REGIONAL_FLAG: Final = re.compile("\U0001f3f4[\U000e0061-\U000e007a]{4,6}\U000e007f")
"""An emoji such as Scotland's flag, which is spelled with invisible tags."""


def is_plain_text(text: str) -> bool:
    """Whether text is one line without controls or bidirectional marks. Any kind of space or joiner is allowed."""
    return text.isprintable() or not has_invisible(_REGIONAL_FLAG.sub("", text))


def _plain_text(text: str) -> str:
    if not is_plain_text(text):
        raise ValueError("must not contain control or invisible characters")
    return text


def _printable(text: str) -> str:
    if not text.isprintable():
        raise ValueError("must not contain control or invisible characters")
    return text


Id = Annotated[str, Field(pattern=f"^{ID_PATTERN}$")]
Name = Annotated[str, Field(min_length=1, max_length=255), AfterValidator(_printable)]
DisplayName = Annotated[str, Field(min_length=1, max_length=128), AfterValidator(_plain_text)]
Description = Annotated[str, Field(max_length=255), AfterValidator(_plain_text)]
SearchText = Annotated[str, Field(min_length=1, max_length=255), AfterValidator(_plain_text)]
ServiceType = Annotated[str, Field(pattern=f"^{SERVICE_TYPE_PATTERN}$")]


class Record(BaseModel):
    """Immutable data from the store or from Keystone."""

    model_config = ConfigDict(frozen=True, hide_input_in_errors=True, use_attribute_docstrings=True)

    def to_bytes(self) -> bytes:
        return self.model_dump_json().encode()


class RequestBody(Record):
    """Caller input. Unknown fields are errors and types are not coerced."""

    model_config = ConfigDict(extra="forbid", strict=True)


class RoleReference(RequestBody):
    """A role, by ID or by name. The ID wins if both are given."""

    id: Name | None = None
    name: Name | None = None

    @model_validator(mode="after")
    def _check_not_empty(self) -> Self:
        if not (self.id or self.name):
            raise ValueError("set id or name")
        return self


class PageQuery(Record):
    """Query parameters of every list."""

    model_config = ConfigDict(extra="forbid")

    limit: Annotated[int, Field(ge=1, le=1000)] = 100
    marker: Id | None = None
    page_reverse: bool = False


def utcnow() -> datetime:
    """The current time in whole seconds, the precision of tokens."""
    return datetime.now(UTC).replace(microsecond=0)
