"""Check option names against `catalogue.json`, the options of each release of a service and its libraries."""

import json
from collections.abc import Mapping
from functools import cache
from importlib.resources import files

from moorage.core.spelling import did_you_mean as did_you_mean

type Names = Mapping[str, frozenset[str]]
"""Option names by section."""


@cache
def by_version(package: str) -> Mapping[str, Names]:
    versions = json.loads(files(package).joinpath("catalogue.json").read_text(encoding="utf-8"))
    return {
        version: {section: frozenset(names) for section, names in found.items()} for version, found in versions.items()
    }


@cache
def of_any_version(package: str) -> Names:
    merged: dict[str, frozenset[str]] = {}
    for sections in by_version(package).values():
        for section, names in sections.items():
            merged[section] = merged.get(section, frozenset()) | names
    return merged


def hint(known: Names, section: str, key: str) -> str:
    """Suggest a fix for an unknown option, or return ""."""
    if section not in known:
        return did_you_mean(section, known)
    if homes := [f"[{name}]" for name, options in known.items() if key in options]:
        return f"it belongs in {' or '.join(homes)}"
    return did_you_mean(key, known[section])
