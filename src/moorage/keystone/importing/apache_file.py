"""Read the directives of an Apache file. Includes are not followed, and every conditional section counts."""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

_WORD: Final = re.compile(r""""((?:\\.|[^"\\])*)"?|'((?:\\.|[^'\\])*)'?|(\S+)""")
_SECTIONS: Final = re.compile(r"(?i)</?(Location|Directory|Files|Proxy)(Match)?")


class Directive(NamedTuple):
    """`value` has the unquoted arguments, and `location` the path or pattern of the outermost section, or ""."""

    name: str
    value: str
    file: str
    location: str = ""


def parse(file: str, text: str) -> Iterator[Directive]:
    locations: list[str] = []
    for line in map(str.strip, re.sub(r"\\\r?\n", "", text).split("\n")):
        if not line or line.startswith("#"):
            continue

        is_tag = line.startswith("<")
        name, *arguments = map(_unquoted, _WORD.finditer(line.removesuffix(">") if is_tag else line))
        if not is_tag:
            yield Directive(name, " ".join(arguments), file, "".join(locations[:1]))
        elif _SECTIONS.fullmatch(name):
            locations = locations[:-1] if name.startswith("</") else [*locations, " ".join(arguments)]


def _unquoted(word: re.Match[str]) -> str:
    # httpd unescapes only backslashes and the enclosing quote.
    quote = "" if word[3] else word[0][0]
    return re.sub(rf"\\([\\{quote}])", r"\1", word[1] or word[2] or word[3] or "")
