"""Judge a snapshot. A check reports an object as missing only if the snapshot proves it."""

from moorage.keystone.audit.findings import KINDS, CheckVerdict
from moorage.keystone.audit.snapshot import Snapshot
from moorage.openstack.audit.findings import Finding

from . import access, advisories, domains, federated_users, mappings, options, providers, security_guide


def find_faults(snapshot: Snapshot) -> list[Finding]:
    """Return the findings, most severe first."""
    areas = (mappings, providers, domains, access, federated_users, options)
    found = {finding for area in areas for finding in area.check(snapshot)}
    found |= {finding for verdict in find_verdicts(snapshot).values() for finding in verdict.findings}
    return KINDS.in_order(found)


def find_verdicts(snapshot: Snapshot) -> dict[str, CheckVerdict]:
    return advisories.verdicts(snapshot) | security_guide.verdicts(snapshot)
