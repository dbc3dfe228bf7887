"""Rewrite JSON's surrogate pair escapes, which YAML rejects, as YAML's eight-digit escapes.

Only the JSON parts of a text change, because the same characters may be literal in YAML. A lone surrogate is left for
the YAML parser to report.
"""

from __future__ import annotations

import json
import re
from typing import Final, NamedTuple

_START: Final = re.compile(r"(?m)(?:\A\ufeff?|^---)\s*(?=[{\[])")
_PAIR: Final = re.compile(r"\\u([dD][89abAB][0-9a-fA-F]{2})\\u([dD][c-fC-F][0-9a-fA-F]{2})|\\.")
_LINE: Final = re.compile("\r\n|[\n\r\x85\u2028\u2029]")
_SHORTER: Final = len(r"\ud83d\ude00") - len(r"\U0001f600")


class JoinedText(NamedTuple):
    """The rewritten text. If it changed, `before` is the original and `pairs` are the offsets of the pairs in it."""

    text: str
    before: str = ""
    pairs: tuple[int, ...] = ()

    def column(self, line: int, column: int) -> int:
        """Map a column back to the original text. Lines and columns count from 1."""
        begins = [0, *(found.end() for found in _LINE.finditer(self.before))]
        if not self.pairs or not 0 < line <= len(begins):
            return column
        begin = begins[line - 1]
        end = [*begins[1:], len(self.before)][line - 1]
        for pair in self.pairs:
            if begin <= pair < end and pair - begin + 1 < column:
                column += _SHORTER
        return column


def join_surrogates(text: str) -> JoinedText:
    if "\\ud" not in text and "\\uD" not in text:
        return JoinedText(text)
    parts: list[str] = []
    pairs: list[int] = []
    done = 0
    for begin, end in _json_parts(text):
        for found in _PAIR.finditer(text, begin, end):
            if found[1]:
                parts += text[done : found.start()], _escape(found[1], found[2])
                pairs.append(found.start())
                done = found.end()
    return JoinedText("".join((*parts, text[done:])), text, tuple(pairs)) if pairs else JoinedText(text)


def _escape(high: str, low: str) -> str:
    code = 0x10000 + ((int(high, 16) & 0x3FF) << 10) + (int(low, 16) & 0x3FF)
    return f"\\U{code:08x}"


def _json_parts(text: str) -> list[tuple[int, int]]:
    """Find the span of each JSON document, up to its first syntax error."""
    decoder = json.JSONDecoder()
    parts = []
    done = 0
    for start in _START.finditer(text):
        if (begin := start.end()) < done:
            continue
        try:
            _, done = decoder.raw_decode(text, begin)
        except json.JSONDecodeError as error:
            done = error.pos
        except (RecursionError, ValueError):  # too deep, or a huge number; the YAML parser reports it
            continue
        parts.append((begin, done))
    return parts
