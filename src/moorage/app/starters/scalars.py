"""Write text as a YAML value."""

import re
import sys
from typing import Final

import yaml

from moorage.core.printable import printable

_PLAIN: Final = re.compile(r"[A-Za-z][\w=,.:/@-]*\w", re.ASCII)


def scalar(text: str) -> str:
    """Return one line that YAML reads as exactly this text. Even `no` and `1e3` need quotes."""
    if _PLAIN.fullmatch(text) and yaml.safe_load(text) == text:
        return text
    return yaml.safe_dump(text, default_style='"', allow_unicode=printable(text) == text, width=sys.maxsize).rstrip()
