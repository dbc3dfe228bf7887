"""Run an audit, and say which of its checks had everything that they need."""

from collections.abc import Sequence
from typing import Final

from moorage.openstack.audit.findings import Finding, Gap, Result
from moorage.openstack.audit.report import AuditReport

from . import backup_checks, checks, image_checks, private_backends, projects
from .collect import Collector
from .findings import KINDS
from .placement import unevaluated_filters
from .snapshot import Snapshot
from .storage import NOT_COMPARED, read_storage

_CHECKS: Final = {
    "services": (checks.services, ("services",), "every service is up and enabled"),
    "pools": (checks.pools, ("pools", "services", "volumes"), "every pool that the scheduler lists has room"),
    "types": (checks.types, ("types", "pools", "services", "volumes"), "every type has a pool with room"),
    "volumes": (checks.volumes, ("volumes", "services"), "no volume has failed, is stuck or lacks a service"),
    "privacy": (private_backends.public_types, ("types", "pools"), "no public type reaches a private backend"),
    "projects": (projects.abandoned_data, ("volumes", projects.PART), "no deleted project has left data"),
}
"""The rule, the parts of the snapshot that it needs, and the meaning of a clean result."""


def audit(collector: Collector, *, with_storage: bool = False) -> AuditReport:
    snapshot = collector.snapshot
    collector.read_services()
    collector.read_pools()
    collector.read_types()
    collector.read_volumes()
    if with_storage and not snapshot.gaps:
        read_storage(collector)
        backup_checks.read_backups(collector)
    projects.read_projects(collector)

    findings: list[Finding] = []
    results = {}
    for name, (rule, needs, clean) in _CHECKS.items():
        found = [*rule(snapshot)]
        findings += found
        results[name] = _result(found, [gap for gap in snapshot.gaps if gap.object in needs], clean)

    reported = {finding.object for finding in findings}
    recent = [volume for volume in snapshot.unsettled if volume.label not in reported and not volume.is_move_target]

    differences: list[Finding] = []
    limits: list[Gap] = []
    if storage := snapshot.storage:
        differences += image_checks.differences(snapshot, storage)
        limits += image_checks.unchecked_sizes(snapshot, storage.volumes.values())
        limits += image_checks.unchecked_clones(storage)

    if with_storage:
        findings += differences
        unread = [gap for gap in snapshot.gaps if gap.object not in (backup_checks.PART, projects.PART)]
        results["storage"] = _result(differences, unread + limits, "the images match the database")

        faults, results["backups"] = _check_backups(snapshot)
        findings += faults
    else:
        snapshot.gaps.append(NOT_COMPARED)

    gaps = [*snapshot.gaps, *limits, *unevaluated_filters(snapshot.pools or ())]
    if recent:
        reason = f"{len(recent)} are younger than --stuck-after, and the API does not show whether they still run"
        gaps.append(Gap("outside-api", "unfinished operations", reason))

    return AuditReport(collector.api.url, KINDS.in_order(findings), gaps, collector.api.requests, results)


def _check_backups(snapshot: Snapshot) -> tuple[list[Finding], tuple[Result, str]]:
    if snapshot.backup_target is None:
        return [], (Result.NOT_CHECKED, "could not read the backup target")

    found = [*backup_checks.backup_faults(snapshot.backup_target)]
    gaps = [gap for gap in snapshot.gaps if gap.object == backup_checks.PART]
    return found, _result(found, gaps, "every available backup has its data")


def _result(findings: Sequence[Finding], gaps: Sequence[Gap], clean: str) -> tuple[Result, str]:
    if findings:
        return Result.AFFECTED, f"see {', '.join(dict.fromkeys(finding.id for finding in findings))}"
    if gaps:
        is_by_design = all(gap.id == "outside-api" for gap in gaps)
        parts = ", ".join(gap.object for gap in gaps)
        return Result.NOT_CHECKED, f"did not compare the {parts}" if is_by_design else f"could not read the {parts}"
    return Result.NOT_AFFECTED, clean
