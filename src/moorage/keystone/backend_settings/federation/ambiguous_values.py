"""Predict which values of a claim Apache drops. The script `claim_values.lua` decides, and a test compares the two."""

import re
from collections.abc import Mapping
from typing import Any, Final

from .claim_names import bare_name

_VERIFIED: Final = ("iss", "idp")
_LIST: Final = re.compile(
    r"""[\s(\\]*(
        \#.*[\r\n]                                                   # a list may follow a comment
      | \[ (?!\s*\]\s*\Z | \s*\{\s*(?=").*"name")                  # not the claim of projectsJSON
        (?= \s*(True|False|None|set)(?![\w\x80-\U0010ffff])
          | (?!\s*[A-Za-z\x80-\U0010ffff][\w\x80-\U0010ffff]*+(?!['"])) )  # not a name such as "[EU] sales"
        .*(\][\s)\\]*\Z | \#)
    )""",
    re.VERBOSE | re.DOTALL | re.ASCII,
)


def is_ambiguous(value: str) -> bool:
    """Whether Keystone would read one value as several, or as another group."""
    return ";" in value or value.startswith("JSON:") or bool(_LIST.match(value))


def without_ambiguous(claims: Mapping[str, Any]) -> tuple[dict[str, Any], dict[str, list[str]]]:
    """Return the claims that have a value left, and the dropped values by claim."""
    kept: dict[str, Any] = {}
    dropped: dict[str, list[str]] = {}
    for name, claim in claims.items():
        values = claim if isinstance(claim, list) else [claim]
        found = [value for value in values if isinstance(value, str) and is_ambiguous(value)]
        if not found or bare_name(name).lower() in _VERIFIED:
            kept[name] = claim
            continue

        dropped[name] = found
        if left := [value for value in values if value not in found]:
            kept[name] = left
    return kept, dropped
