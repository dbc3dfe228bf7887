"""Kubernetes' CEL format library, as in `format.dns1123Label().validate(x)`.

Python extension functions cannot return optionals, so these calls are rewritten in the rule's source.
"""

import re
from collections.abc import Callable, Mapping
from typing import Final

from moorage.core import names
from moorage.schema.formats import FORMATS, is_uri

_CALL: Final = re.compile(r"\bformat\.(\w+)\(\)\.validate\(|\bformat\.named\((['\"])(\w+)\2\)\.value\(\)\.validate\(")
_LITERAL: Final = re.compile(r"\"(?:\\.|[^\"\\])*\"|'(?:\\.|[^'\\])*'")


def _prefix(check: Callable[[str], list[str]]) -> Callable[[str], list[str]]:
    """Turn a check of names into a check of name prefixes.

    A name prefix may end in a dash, because a suffix will follow.
    """
    return lambda text: check(text[:-1] + "a" if len(text) > 1 and text.endswith("-") else text)


def _plain(name: str, problem: str) -> Callable[[str], list[str]]:
    return lambda text: [] if FORMATS[name](text) else [problem]


def _uri(text: str) -> list[str]:
    return [] if is_uri(text) else [f'parse "{text}": {"invalid URI for request" if text else "empty url"}']


_CHECKS: Final[Mapping[str, Callable[[str], list[str]]]] = {
    "dns1123Label": names.dns1123_label,
    "dns1123Subdomain": names.dns1123_subdomain,
    "dns1035Label": names.dns1035_label,
    "qualifiedName": names.qualified_name,
    "dns1123LabelPrefix": _prefix(names.dns1123_label),
    "dns1123SubdomainPrefix": _prefix(names.dns1123_subdomain),
    "dns1035LabelPrefix": _prefix(names.dns1035_label),
    "labelValue": names.label_value,
    "uri": _uri,
    "uuid": _plain("uuid", "does not match the UUID format"),
    "byte": _plain("byte", "invalid base64"),
    "date": _plain("date", "invalid date"),
    "datetime": _plain("datetime", "invalid datetime"),
}


def with_formats(source: str) -> str:
    """Rewrite `format.NAME().validate(x)` to `optional.ofNonZeroValue(__format('NAME', x))`."""
    at = 0
    result = []
    while (found := _CALL.search(source, at)) is not None:
        name = found[1] or found[3]
        end = _closing(source, found.end())
        if name not in _CHECKS or end is None:
            result.append(source[at : found.end()])
            at = found.end()
            continue
        inner = with_formats(source[found.end() : end])
        result += [source[at : found.start()], f"optional.ofNonZeroValue(__format('{name}', {inner}))"]
        at = end + 1
    return "".join([*result, source[at:]])


def _closing(source: str, at: int) -> int | None:
    """Find the closing parenthesis of the call whose arguments start at `at`."""
    depth = 1
    while at < len(source):
        if (literal := _LITERAL.match(source, at)) is not None:
            at = literal.end()
            continue
        depth += (source[at] == "(") - (source[at] == ")")
        if depth == 0:
            return at
        at += 1
    return None


def _validate(name: str, text: str) -> list[str]:
    return _CHECKS[name](text)


ROWS: Final = (("format_validate", "__format", False, ("string", "string"), "strings", _validate),)
"""Overloads for `library.functions`."""
