"""Generate the two tables of findings in the audits' reference page."""

import re

from moorage.cinder.audit import findings as cinder
from moorage.keystone.audit import findings as keystone
from moorage.openstack.audit.findings import Kinds

PAGE = "docs/reference/audit.md"
_HEADER = "| ID | Severity | Meaning |\n|---|---|---|\n"


def with_tables(page: str) -> str:
    before, between, after = re.split(re.escape(_HEADER) + r"(?:\|.*\n)*", page)
    return before + _table(keystone.KINDS) + between + _table(cinder.KINDS) + after


def _table(kinds: Kinds) -> str:
    return _HEADER + "".join(f"| `{kind.id}` | {kind.severity} | {kind.meaning} |\n" for kind in kinds.values())
