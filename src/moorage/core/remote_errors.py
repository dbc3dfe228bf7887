"""The base error of REST clients, and redaction of the messages that servers return."""

import re
from collections.abc import Iterable
from typing import Final

from .errors import TransportError

MAX_MESSAGE_LENGTH: Final = 256
_SPACE_OR_CONTROL: Final = re.compile("[\\s\x00-\x1f\x7f-\x9f\u2028\u2029]+")


class RemoteError(TransportError):
    """A failed request. `status` is the HTTP status, or 0 if there was no response."""

    def __init__(self, request: str, why: str, status: int = 0) -> None:
        self.status = status
        super().__init__(request, why)


def redact(text: str, secrets: Iterable[str] = ()) -> str:
    """Mask secrets and reduce a server's message to one bounded line without a final period."""
    # Longest first, because one secret may contain another.
    for secret in sorted(filter(None, secrets), key=len, reverse=True):
        text = text.replace(secret, "***")
    line = _SPACE_OR_CONTROL.sub(" ", text).strip().removesuffix(".")
    return line if len(line) <= MAX_MESSAGE_LENGTH else f"{line[: MAX_MESSAGE_LENGTH - 1]}…"
