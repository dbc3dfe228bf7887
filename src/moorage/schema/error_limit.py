"""Limit how many similar validation errors or warnings are reported."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Final

from .fielderror import INDEX, NO_VALUE, FieldError

MAX_SIMILAR: Final = 20
_WORD: Final = re.compile(r"\b[a-z]{3,}\b")


def limit_similar[F: (FieldError, str)](findings: Iterable[F]) -> Iterator[F]:
    """Yield the first findings of each kind, then a count of the rest. Strings must start with `path: `."""
    seen: Counter[tuple[str, str]] = Counter()
    last: dict[tuple[str, str], F] = {}
    for item in findings:
        kind = _kind(item)
        seen[kind] += 1
        last[kind] = item
        if seen[kind] <= MAX_SIMILAR:
            yield item
    for kind, item in last.items():
        if (more := seen[kind] - MAX_SIMILAR) > 0:
            summary = f"and {more} more like this"
            if isinstance(item, str):
                yield f"{item.partition(': ')[0]}: {summary}"
            else:
                yield item._replace(value=NO_VALUE, detail=summary)


def _kind(item: FieldError | str) -> tuple[str, str]:
    """Group by field and wording, ignoring what looks like user input (capitals, or text after a colon)."""
    if isinstance(item, FieldError):
        return item.place, f"{item.type.name} {item.detail.partition(':')[0]}"
    path, _, message = item.partition(": ")
    return INDEX.sub("[]", path), " ".join(_WORD.findall(message.partition(":")[0]))
