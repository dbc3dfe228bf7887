"""Generate the two tables of Cinder's patches in their reference page."""

import re

from moorage.cinder.scripts.patches.catalog import PATCHES

PAGE = "docs/reference/cinder-patches.md"
_HEADER = "| Patch | Without it | With it |\n|---|---|---|\n"


def with_tables(page: str) -> str:
    before, between, after = re.split(re.escape(_HEADER) + r"(?:\|.*\n)*", page)
    return before + _table(guards_data=True) + between + _table(guards_data=False) + after


def _table(*, guards_data: bool) -> str:
    patches = [patch for patch in PATCHES if patch.guards_data == guards_data]
    return _HEADER + "".join(f"| `{patch.name}` | {patch.defect} | {patch.remedy} |\n" for patch in patches)
