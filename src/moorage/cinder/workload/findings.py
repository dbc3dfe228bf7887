"""Condense findings for a status, whose size must not depend on the number of volumes."""

from collections.abc import Sequence
from itertools import groupby
from typing import Final

from moorage.cinder.audit.findings import KINDS
from moorage.cinder.types.service import Cinder
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.openstack.audit.findings import Finding

_MAX_LISTED: Final = 10
_MAX_LENGTH: Final = 500
_SEVERAL_REPAIRS: Final = "`moorage cinder audit --compare-storage` prints the repair of each"


def uses_filter(cinder: Cinder, name: str) -> bool:
    """Whether the scheduler has this one of its default filters."""
    return name in (cinder.spec.extra_config or {}).get("DEFAULT", {}).get("scheduler_default_filters", name)


def summarize(findings: Sequence[Finding] | None) -> list[JsonObject] | None:
    """Build `status.findings`, with one entry per ID. None means that nothing was checked."""
    if findings is None:
        return None

    return [_entry(id, [*group]) for id, group in groupby(KINDS.in_order(findings), key=lambda finding: finding.id)]


def _entry(id: str, findings: Sequence[Finding]) -> JsonObject:
    repairs = {str(finding.repair) for finding in findings}
    texts = [printable(f"{finding.object}: {finding.message}"[:_MAX_LENGTH]) for finding in findings]
    return {
        "id": id,
        "severity": KINDS[id].severity,
        "count": len(findings),
        "message": join_limited(texts, _MAX_LISTED, "; ", before_rest="; "),
        "fix": printable(repairs.pop()) if len(repairs) == 1 else _SEVERAL_REPAIRS,
    }
