"""Check an option's value against `option_types.json`, the types that each release of a service declares.

The checks follow oslo.config's parsers. Where one is only approximated, it accepts more than oslo.config.
"""

import json
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from importlib.resources import files
from typing import Any, Final, NamedTuple

from moorage.core.addresses import is_ip_address
from moorage.core.meta import JsonObject

TRUE_WORDS: Final = frozenset({"true", "1", "on", "yes"})
FALSE_WORDS: Final = frozenset({"false", "0", "off", "no"})
_URI: Final = re.compile(r"([A-Za-z][A-Za-z0-9+.-]*)://[^/?#]")
_CONTROL: Final = re.compile(r"[\x00-\x1f\x7f]")
_NOUNS: Final = {
    "boolean": "true or false", "integer": "an integer", "number": "a number", "text": "text", "ip": "an IP address",
    "host": "a host name or an IP address", "uri": "a URL with a scheme and a host", "list": "a comma-separated list",
    "dict": "comma-separated name:value pairs",
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class OptionType:
    """The values that an option accepts.

    Args:
        max: the largest number, or the length of the longest text.
        choices: the allowed values, or the allowed schemes of a URL.
        item: the type of a list's items or a dictionary's values.
        bounds: whether a list or dictionary is enclosed in brackets.
    """

    kind: str
    min: float | None = None
    max: float | None = None
    choices: Sequence[Any] = ()
    pattern: str = ""
    ignore_case: bool = False
    item: OptionType | None = None
    bounds: bool = False

    @classmethod
    def parse(cls, form: JsonObject) -> OptionType:
        return cls(**{**form, "item": cls.parse(form["item"]) if "item" in form else None})

    def accepts(self, value: str) -> bool:
        match self.kind:
            case "boolean":
                return value.lower() in TRUE_WORDS | FALSE_WORDS
            case "integer" | "number":
                return not value.strip() or self._accepts_number(value)
            case "text":
                return self._accepts_text(value)
            case "list" | "dict":
                return self._accepts_items(value.strip())
            case "uri":
                found = _URI.match(value)
                return found is not None and (not self.choices or found[1].lower() in self.choices)
            case _:
                return is_ip_address(value) or (self.kind == "host" and _is_host(value))

    def _accepts_number(self, value: str) -> bool:
        try:
            number = int(value) if self.kind == "integer" else float(value)
        except ValueError:
            return False
        if self.choices:
            return number in self.choices
        return not ((self.min is not None and number < self.min) or (self.max is not None and number > self.max))

    def _accepts_text(self, value: str) -> bool:
        fold = str.lower if self.ignore_case else str
        if self.choices and fold(value) not in map(fold, self.choices):
            return False
        matches = re.search(self.pattern, value, re.IGNORECASE if self.ignore_case else 0)
        return matches is not None and (self.max is None or len(value) <= self.max)

    def _accepts_items(self, text: str) -> bool:
        text, brackets = (text.rstrip(","), "[]") if self.kind == "list" else (text, "{}")
        if self.bounds and text[:1] + text[-1:] != brackets:
            return False
        text = text[1:-1] if self.bounds else text
        if self.kind == "dict":  # oslo.config joins a part that is no pair with the next one
            return not text or (":" in text and (self.item is not None or ":" in text.rpartition(",")[2]))
        return not text or self.item is None or all(self.item.accepts(part.strip()) for part in text.split(","))

    def __str__(self) -> str:
        listed = ", ".join(str(choice) or '""' for choice in self.choices)
        if self.choices:
            return f"a URL with a host and one of the schemes {listed}" if self.kind == "uri" else f"one of {listed}"
        unit = " characters" if self.kind == "text" else ""
        most = None if self.max == sys.maxsize else self.max
        limits = [f"at {word} {n}{unit}" for word, n in (("least", self.min), ("most", most)) if n is not None]
        details = (
            f" of {' and '.join(limits)}" if limits else "",
            f" that matches {self.pattern}" if self.pattern else "",
            (" in []" if self.kind == "list" else " in {}") if self.bounds else "",
            f", each {self.item}" if self.item else "",
        )
        return _NOUNS[self.kind] + "".join(details)


def _is_host(text: str) -> bool:
    return all(re.fullmatch(r"(?i)[a-z0-9-]{1,63}", label) for label in text.removesuffix(".").split("."))


class TypeFault(NamedTuple):
    """What an option expects. It is not `certain` if a release outside the catalog may allow more values."""

    expected: str
    certain: bool


@dataclass(frozen=True, slots=True)
class OptionTypes:
    """The types in a package's catalog for one major version, or for any if the catalog lacks that version."""

    package: str
    major: int | None = None

    def fault(self, section: str, key: str, value: str) -> TypeFault | None:
        if _CONTROL.search(value):  # refused with a message of its own
            return None
        releases = _releases(self.package)
        exact = releases.get(str(self.major))
        known = list(_types_of([exact] if exact else list(releases.values()), section, key))
        if not known or any(form.accepts(value) for form in known):
            return None
        unlimited = (replace(form, min=None, max=None, choices=(), pattern="") for form in known)
        certain = exact is not None or self.major == ANY_RELEASE or not any(form.accepts(value) for form in unlimited)
        return TypeFault(str(known[-1]), certain)


ANY_RELEASE: Final = 0
"""The version for options that must suit at least one release in the catalog."""


def section_name(section: str) -> str:
    """Normalize a section's name. oslo.config ignores the letter case of every section but DEFAULT."""
    return section if section == "DEFAULT" else section.lower()


def _types_of(releases: Sequence[JsonObject], section: str, key: str) -> Iterator[OptionType]:
    for sections in releases:
        yield from map(OptionType.parse, sections.get(section_name(section), {}).get(key, ()))


@cache
def _releases(package: str) -> Mapping[str, JsonObject]:
    found: dict[str, JsonObject] = json.loads(files(package).joinpath("option_types.json").read_text(encoding="utf-8"))
    return found
