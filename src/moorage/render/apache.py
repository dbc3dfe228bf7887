"""Encode Apache httpd directives so that the server reads each value back exactly.

Values that could be misread or start another directive are refused. The rules follow httpd's `ap_getword_conf` and
`ap_resolve_env`, and are tested against the real server.
"""

import re
from collections.abc import Iterable, Sequence
from typing import Final

from moorage.core.redaction import is_secret_name

type Lines = tuple[str, ...]

_CONTROL: Final = re.compile("[\x00-\x1f\x7f-\x9f\u2028\u2029\ud800-\udfff]")
_BARE: Final = re.compile(r"[A-Za-z0-9_./:,=%!-]+")
_NAME: Final = re.compile(r"[A-Za-z][A-Za-z0-9]*")
_EXPANDED: Final = "${"
_DOLLAR: Final = "MOORAGE_DOLLAR"
PREAMBLE: Final[Lines] = (f'Define {_DOLLAR} "$"',)
"""Must precede the first directive written by `exact`."""


class UnsafeText(ValueError):
    """A value that cannot be encoded. The message names the directive but never the value."""

    def __init__(self, directive: str, why: str) -> None:
        self.directive = directive
        self.why = why
        super().__init__(f"{directive}: a value {why}")


def is_command(secret: str) -> bool:
    """Whether Apache modules would run this secret as a command. No quoting prevents that."""
    return secret.startswith("exec:")


def directive(name: str, *values: str) -> str:
    """Encode a directive with one argument per value.

    Raises:
        UnsafeText: a value is empty, contains a control character or `${`, or would be run as a command.
    """
    return " ".join([_named(name), *(_word(name, value) for value in values)])


def exact(name: str, *values: str) -> str:
    """Like `directive`, but escape `${` instead of refusing it. Requires PREAMBLE.

    Do not use it for directives that take the raw line (Require, RequestHeader, ProxyPass, sections): httpd expands
    those twice.
    """
    return " ".join(
        [_named(name), *(_quoted(_checked(name, value)).replace("${", f"${{{_DOLLAR}}}{{") for value in values)]
    )


def section(name: str, argument: str, lines: Iterable[str]) -> Lines:
    return (f"<{_named(name)} {_word(name, argument)}>", *(f"    {line}" for line in lines), f"</{name}>")


def text(blocks: Sequence[Sequence[str]]) -> str:
    """Join blocks of lines with blank lines, skipping empty blocks."""
    return "\n".join("\n".join(block) + "\n" for block in blocks if block)


def _named(name: str) -> str:
    if not _NAME.fullmatch(name):
        raise UnsafeText(name.encode("unicode_escape").decode(), "follows an invalid directive name")
    return name


def _word(name: str, value: str) -> str:
    if _EXPANDED in _checked(name, value):
        raise UnsafeText(name, "contains ${, which httpd would expand")
    return value if _BARE.fullmatch(value) else _quoted(value)


def _checked(name: str, value: str) -> str:
    if not value:
        raise UnsafeText(name, "is empty")
    if _CONTROL.search(value):
        raise UnsafeText(name, "holds a control character")
    if is_command(value) and is_secret_name(name):
        raise UnsafeText(name, "starts with exec:, which the module would run")
    return value


def _quoted(value: str) -> str:
    """Quote a value for httpd, which unescapes only backslashes and quotes inside double quotes."""
    escaped = value.replace("\\", "\\\\").replace('"', '\\"')
    return f'"{escaped}"'
