"""Match one remote entry of a mapping rule against a claim, as Keystone 30 does."""

import re
import warnings
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

from moorage.core.meta import JsonObject

type Values = list[str]
_CONDITIONS: Final = {"any_one_of": "anyOneOf", "not_any_of": "notAnyOf"}
_FILTERS: Final = ("blacklist", "whitelist")


class NotAPattern(Exception):
    """The regular expression does not compile."""


class TooSlow(Exception):
    """A regex search exceeded its time limit."""


type Search = Callable[[re.Pattern[str], str], bool]
"""Searches a value for a pattern. May raise TooSlow."""


def unlimited_search(pattern: re.Pattern[str], value: str) -> bool:
    """Search without a time limit, as Keystone does."""
    return pattern.search(value) is not None


@lru_cache(maxsize=1024)
def compiled(pattern: str) -> re.Pattern[str]:
    """Compile a regex, or raise NotAPattern."""
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # style warnings do not affect matching
            return re.compile(pattern)
    except (re.error, OverflowError, RecursionError) as error:
        raise NotAPattern(str(error)) from error


@dataclass(frozen=True, slots=True)
class EntryTrace:
    """The result of one remote entry.

    Args:
        values: the placeholder's values, or None if the entry provides none.
        asserted: the claim's values, or None if it is absent.
        broken: Keystone would fail while evaluating the entry.
    """

    index: int
    type: str
    matched: bool
    why: str
    values: Values | None = None
    asserted: Values | None = None
    broken: bool = False

    @property
    def value(self) -> str | Values | None:
        """The claim as a string, or as a list if it has several values."""
        return self.asserted[0] if self.asserted and len(self.asserted) == 1 else self.asserted


def match_entry(
    index: int, entry: JsonObject, asserted: Values | None, place: int, search: Search = unlimited_search
) -> EntryTrace:
    """Evaluate an entry. `asserted` is None for an absent claim, and `place` is the next placeholder index."""
    kind = entry["type"]
    if asserted is None:
        return EntryTrace(index, kind, False, "the claim is absent")
    try:
        return _evaluate(index, entry, asserted, place, search)
    except NotAPattern as error:
        return EntryTrace(index, kind, False, f"not a regular expression: {error}", None, asserted, broken=True)
    except TooSlow as error:
        return EntryTrace(index, kind, False, str(error), None, asserted, broken=True)
    except TypeError:
        return EntryTrace(
            index, kind, False, "its list contains a value that is not a string", None, asserted, broken=True
        )


def _evaluate(index: int, entry: JsonObject, asserted: Values, place: int, search: Search) -> EntryTrace:
    kind = entry["type"]
    by = search if entry.get("regex", False) else None

    for name in _CONDITIONS:
        if entry.get(name) is not None:
            held = _matches(entry[name], asserted, by)
            matched = bool(held) == (name == "any_one_of")
            return EntryTrace(index, kind, matched, _explain(_CONDITIONS[name], held), None, asserted)

    for name in _FILTERS:
        if entry.get(name) is not None:
            kept = _matches(entry[name], asserted, by)
            if name == "blacklist":
                kept = sorted(set(asserted) - set(kept))
            left = len(set(asserted) - set(kept))
            why = f"gives {{{place}}}; the {name} removes {left} of {len(set(asserted))} values"
            return EntryTrace(index, kind, True, why, kept, asserted)

    return EntryTrace(index, kind, True, f"gives {{{place}}}", asserted, asserted)


def _matches(desired: Sequence[str], asserted: Values, search: Search | None) -> Values:
    """Return the matching values, sorted where Keystone uses a set. Without `search`, match literally."""
    if search is None:
        return sorted(set(desired) & set(asserted))
    return [value for value in asserted if any(search(compiled(pattern), value) for pattern in desired)]


def _explain(name: str, held: Values) -> str:
    values = ", ".join(map(repr, dict.fromkeys(held)))
    return f"{name} holds {values or 'none of the values'}"
