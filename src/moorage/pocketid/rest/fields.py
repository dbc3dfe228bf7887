"""Field types for Pocket-ID responses. Optional scalars that are missing, null or mistyped read as empty."""

from datetime import datetime
from typing import Annotated, Any, Final, TypeVar

from pydantic import (
    AwareDatetime,
    BeforeValidator,
    ConfigDict,
    Field,
    PlainValidator,
    TypeAdapter,
    ValidationError,
    with_config,
)
from pydantic.alias_generators import to_camel

from moorage.core.secret import SecretText

_TIME: Final[TypeAdapter[datetime]] = TypeAdapter(AwareDatetime, config=ConfigDict(defer_build=True))

response_model: Final = with_config(ConfigDict(alias_generator=to_camel, hide_input_in_errors=True))
"""Configure a dataclass for parsing, without changing its constructor."""


def time_of(text: Any) -> datetime | None:
    """Parse an RFC 3339 time to microsecond precision. Anything else, including a Unix timestamp, gives None."""
    if not isinstance(text, str) or ":" not in text:
        return None
    try:
        return _TIME.validate_python(text)
    except ValidationError:
        return None


def _text(value: Any) -> str:
    return value if isinstance(value, str) else ""


def _pluck_id(value: Any) -> Any:
    return value.get("id") if isinstance(value, dict) else None


# Go encodes an empty slice as null.
_NULL_AS_EMPTY: Final = BeforeValidator(lambda value: () if value is None else value)

Text = Annotated[str, BeforeValidator(_text), Field(default="")]
OptionalText = Annotated[
    str | None, BeforeValidator(lambda value: value if isinstance(value, str) else None), Field(default=None)
]
OptionalToken = Annotated[
    SecretText | None, PlainValidator(lambda value: SecretText(_text(value))), Field(default=None)
]
Flag = Annotated[bool, BeforeValidator(bool), Field(default=False)]
Count = Annotated[int, BeforeValidator(lambda value: value if type(value) is int else 0), Field(default=0)]
Time = Annotated[datetime, BeforeValidator(time_of)]
OptionalTime = Annotated[datetime | None, BeforeValidator(time_of), Field(default=None)]
T = TypeVar("T")
# pydantic ignores a default inside a `type` statement.
Items = Annotated[tuple[T, ...], _NULL_AS_EMPTY, Field(default=())]
Ids = Annotated[frozenset[str], _NULL_AS_EMPTY]
ObjectIds = Annotated[frozenset[Annotated[str, BeforeValidator(_pluck_id)]] | None, Field(default=None)]
"""The IDs of a list of objects, or None if the response omits the list."""
