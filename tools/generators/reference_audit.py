"""Generate the table of findings in the reference page of each audit."""

import re

from moorage.cinder.audit import findings as cinder
from moorage.keystone.audit import findings as keystone
from moorage.openstack.audit.findings import Kinds

PAGES = {"docs/reference/audit.md": keystone.KINDS, "docs/reference/cinder-audit.md": cinder.KINDS}
_HEADER = "| ID | Severity | Meaning |\n|---|---|---|\n"


def with_table(page: str, kinds: Kinds) -> str:
    before, after = re.split(re.escape(_HEADER) + r"(?:\|.*\n)*", page)
    return before + _table(kinds) + after


def _table(kinds: Kinds) -> str:
    return _HEADER + "".join(f"| `{kind.id}` | {kind.severity} | {kind.meaning} |\n" for kind in kinds.values())
