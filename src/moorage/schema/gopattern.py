"""Match CRD patterns with RE2, as Go does.

Patterns are user-supplied and run on the event loop, where a backtracking engine could hang the server.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final

_GO_MESSAGES: Final = {
    "missing )": "missing closing )",
    "missing ]": "missing closing ]",
    "invalid perl operator": "invalid or unsupported Perl syntax",
    "no argument for repetition operator": "missing argument to repetition operator",
    "invalid repetition size": "invalid repeat count",
    "bad repetition operator": "invalid nested repetition operator",
    "invalid character class range": "invalid character class range",
    "trailing \\": "trailing backslash at end of expression",
}
"""Go's wording of RE2's errors."""


@dataclass(frozen=True, slots=True)
class Pattern:
    """A compiled pattern. Lone surrogates, which UTF-8 cannot encode, are matched as question marks."""

    _compiled: Any

    def search(self, text: str) -> Any:
        return self._compiled.search(_encodable(text))

    def finditer(self, text: str) -> Iterator[Any]:
        found: Iterator[Any] = self._compiled.finditer(_encodable(text))
        return found


def _encodable(text: str) -> str:
    return text if text.isascii() else text.encode(errors="replace").decode()


class BadPattern(ValueError):
    """The pattern is not valid RE2 syntax."""


@lru_cache(maxsize=4096)
def compile_pattern(source: str) -> Pattern:
    """Compile a pattern. Raises BadPattern."""
    import re2  # imported late to keep start-up fast

    options = re2.Options()
    options.log_errors = False
    try:
        return Pattern(re2.compile(_encodable(source), options))
    except re2.error as error:
        raise BadPattern(_go_message(error.args[0] if error.args else b"")) from None


def _go_message(why: bytes | str) -> str:
    text = why.decode(errors="replace") if isinstance(why, bytes) else why
    kind, _, fragment = text.partition(": ")
    words = _GO_MESSAGES.get(kind, kind)
    return f"{words}: `{fragment}`" if fragment else words


def is_pattern(source: str) -> bool:
    try:
        compile_pattern(source)
    except BadPattern:
        return False
    return True
