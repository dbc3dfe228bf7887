"""Write manifests as YAML that kubectl and Moorage read back exactly."""

import re
from collections.abc import Iterable
from typing import Any, Final

import yaml

from .meta import JsonObject
from .printable import printable

_AMBIGUOUS: Final = re.compile(r"[yYnN]|[-+]?(\d[\d_]*(\.\d*)?([eE][-+]?\d+)?|0[oO][0-7_]+|0[xX][0-9a-fA-F_]+)")
"""Strings that some YAML parsers read as numbers or booleans. kubectl reads an RSA key's `n` as `false`."""


class OneLine(dict[str, Any]):
    """A mapping that is written in flow style."""


class _Dumper(yaml.SafeDumper):
    def ignore_aliases(self, data: Any) -> bool:  # noqa: ARG002 - signature of the base class
        return True


def _represent(dumper: yaml.SafeDumper, text: str) -> yaml.ScalarNode:
    if text.startswith("-----BEGIN ") and "\n" in text:
        return dumper.represent_scalar("tag:yaml.org,2002:str", text, "|")
    return dumper.represent_scalar("tag:yaml.org,2002:str", text, "'" if _AMBIGUOUS.fullmatch(text) else None)


_Dumper.add_representer(str, _represent)
_Dumper.add_representer(OneLine, lambda dumper, item: dumper.represent_mapping("tag:yaml.org,2002:map", item, True))


def dump_all(objects: Iterable[JsonObject]) -> str:
    return "---\n".join(map(_document, objects))


def _document(item: JsonObject) -> str:
    """Keep Unicode readable unless the document contains invisible or bidirectional characters."""
    text: str = yaml.dump(item, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=120)
    if all(printable(line) == line for line in text.split("\n")):
        return text
    return str(yaml.dump(item, Dumper=_Dumper, sort_keys=False, allow_unicode=False, width=120))
