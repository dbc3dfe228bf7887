"""Format an export as YAML. Server-supplied names are escaped so they cannot alter comments or the terminal."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

import yaml

from moorage.core.meta import JsonObject
from moorage.core.printable import printable

from .manifests import NOUNS, Export

_AMBIGUOUS: Final = re.compile(r"[yYnN]|[-+]?(\d[\d_]*(\.\d*)?([eE][-+]?\d+)?|0[oO][0-7_]+|0[xX][0-9a-fA-F_]+)")
"""Strings that some YAML parsers read as numbers or booleans. kubectl reads an RSA key's `n` as `false`."""


class _Dumper(yaml.SafeDumper):
    def ignore_aliases(self, data: Any) -> bool:  # noqa: ARG002 - signature of the base class
        return True


def _represent(dumper: yaml.SafeDumper, text: str) -> yaml.ScalarNode:
    return dumper.represent_scalar("tag:yaml.org,2002:str", text, "'" if _AMBIGUOUS.fullmatch(text) else None)


_Dumper.add_representer(str, _represent)


def manifests_text(found: Export) -> str:
    head = "".join(f"# {printable(note)}\n" for note in notes(found))
    return head + "---\n".join(_document(item) for item in found.items)


def _document(item: JsonObject) -> str:
    """Keep Unicode readable unless the document contains invisible or bidirectional characters."""
    text: str = yaml.dump(item, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=120)
    if all(printable(line) == line for line in text.splitlines()):
        return text
    return str(yaml.dump(item, Dumper=_Dumper, sort_keys=False, allow_unicode=False, width=120))


def notes(found: Export) -> Iterator[str]:
    yield f"exported: {_counted(found)}"
    for needed in found.needed:
        yield f"make first: {needed}"
    for item in found.left_out:
        yield f"left out: {item}"
    if found.skipped:
        yield f"skipped: {len(found.skipped)} already managed by a resource or the directory"


def _counted(found: Export) -> str:
    kinds = [item["kind"] for item in found.items]
    parts = ((kinds.count(kind), word) for kind, word in NOUNS.items())
    return ", ".join(f"{count} {word}{'' if count == 1 else 's'}" for count, word in parts)
