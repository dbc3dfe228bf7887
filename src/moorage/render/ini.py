"""Encode INI files so that oslo.config reads each value back exactly. Values that it would misread are refused."""

import re
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Final

type IniSection = Mapping[str, str | Sequence[str]]
"""A sequence is a multi-valued option, written as one line per value."""

_CONTROL: Final = re.compile("[\x00-\x1f\x7f-\x9f\u2028\u2029\ud800-\udfff]")
_NAME: Final = re.compile(
    r"[^\s\[\]=:#;\x00-\x1f\x7f-\x9f](?:[^\[\]=:\x00-\x1f\x7f-\x9f]*[^\s\[\]=:\x00-\x1f\x7f-\x9f])?"
)
_QUOTES: Final = frozenset("\"'")


class UnsafeValue(ValueError):
    """A value or name that cannot be encoded. The message names the option but never the value."""

    def __init__(self, section: str, key: str) -> None:
        self.section = section
        self.key = key
        super().__init__(f"[{section}] {key}: control characters cannot be written to a configuration file")


def render_ini(sections: Mapping[str, IniSection]) -> str:
    """Encode a file with sorted sections and keys, or raise UnsafeValue."""
    return "\n".join(_section(name, sections[name]) for name in sorted(sections))


def _section(name: str, keys: IniSection) -> str:
    if not _is_name(name):
        raise UnsafeValue(_shown(name), "")
    lines = [f"[{name}]"]
    for key in sorted(keys):
        if not _is_name(key):
            raise UnsafeValue(name, _shown(key))
        value = keys[key]
        for item in (value,) if isinstance(value, str) else value:
            lines.append(f"{key} = {encode(item, name, key)}".rstrip(" "))
    return "\n".join(lines) + "\n"


@lru_cache(maxsize=1024)
def _is_name(name: str) -> bool:
    # Names are cached because they repeat. Values are not, because they may be secrets.
    return _NAME.fullmatch(name) is not None


def _shown(name: str) -> str:
    return name.encode("unicode_escape").decode()


def encode(value: str, section: str = "", key: str = "") -> str:
    if not value.isprintable() and _CONTROL.search(value):  # isprintable is a fast pre-check
        raise UnsafeValue(section, key)
    escaped = value.replace("$", r"\$")
    return f'"{escaped}"' if _needs_quotes(value) else escaped


def _needs_quotes(value: str) -> bool:
    return value != value.strip() or (value[:1] in _QUOTES and value[:1] == value[-1:])


def read_ini(text: str) -> dict[str, dict[str, str]]:
    """Invert `render_ini`. A multi-valued option keeps its last value."""
    return {name: dict(options) for name, options in _read_sections(text).items()}


def read_values(text: str, section: str, option: str) -> tuple[str, ...]:
    """Return every value of a multi-valued option."""
    return tuple(value for key, value in _read_sections(text).get(section, ()) if key == option)


def _read_sections(text: str) -> dict[str, list[tuple[str, str]]]:
    found: dict[str, list[tuple[str, str]]] = {}
    section: list[tuple[str, str]] = []
    for line in text.split("\n"):
        key, separator, value = (part.strip() for part in line.partition("="))
        if line.startswith("["):
            section = found.setdefault(line[1:-1], [])
        elif separator:
            quoted = len(value) > 1 and value[0] == value[-1] == '"'
            section.append((key, (value[1:-1] if quoted else value).replace(r"\$", "$")))
    return found
