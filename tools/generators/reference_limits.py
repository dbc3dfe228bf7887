"""Generate the table of the longest lists and maps that resources may have, in the page of all limits."""

import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

import yaml

from moorage.app.offline.limits import WAYS_ON

PAGE = "docs/reference/limits.md"
_GROWING = "| Kind | Field | Entries | Past the limit |\n|---|---|---|---|\n"


def with_tables(page: str, files: dict[str, str]) -> str:
    kinds: dict[tuple[str, int], list[str]] = defaultdict(list)
    for name, text in files.items():
        if name.startswith("deploy/crds/") and "spec" in (crd := yaml.load(text, yaml.CSafeLoader)):
            spec = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
            for limit in _limits(spec, "spec"):
                kinds[limit].append(crd["spec"]["names"]["kind"])

    assert {path for path, _ in kinds} >= WAYS_ON.keys(), "WAYS_ON names a field that has no limit"

    fields = defaultdict(list)
    for (path, most), names in kinds.items():
        if way_on := WAYS_ON.get(path):
            fields[", ".join(names), most, way_on].append(f"`{path}`")

    rows = [
        f"| {names} | {', '.join(paths)} | {most:,} | {way_on[0].upper()}{way_on[1:]} |\n"
        for (names, most, way_on), paths in fields.items()
    ]
    return _replaced(page, _GROWING, rows)


def _limits(schema: dict[str, Any], path: str) -> Iterator[tuple[str, int]]:
    if most := schema.get("maxItems") or schema.get("maxProperties"):
        yield path, most

    if "items" in schema:
        yield from _limits(schema["items"], f"{path}[]")
    for name, member in schema.get("properties", {}).items():
        yield from _limits(member, f"{path}.{name}")


def _replaced(page: str, header: str, rows: list[str]) -> str:
    before, after = re.split(re.escape(header) + r"(?:\|.*\n)*", page)
    return before + header + "".join(rows) + after
