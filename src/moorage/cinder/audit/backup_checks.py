"""Compare the backups with their target. Only a backup service that Moorage runs reports on that."""

from collections import defaultdict
from collections.abc import Iterator
from typing import Final

from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject
from moorage.core.remote_errors import RemoteError
from moorage.openstack.audit.findings import Finding, Gap, Repair
from moorage.openstack.identity.errors import NotFound

from . import findings
from .backups import Backup, Target
from .collect import ALL_PROJECTS, Collector
from .storage import list_entries

HOST: Final = "moorage-backups"
"""The API forwards the list of manageable volumes of this host to the backup service."""
PART: Final = "backups"


def read_backups(collector: Collector) -> None:
    snapshot = collector.snapshot
    is_up = any(service.binary == "cinder-backup" and service.is_up for service in snapshot.services or ())

    with collector.reading(PART):
        entries = _listing(collector) if is_up and snapshot.is_run_by_moorage else None
        if entries is not None:
            snapshot.backup_target = _target(entries)
            snapshot.gaps += _unchecked(entries)
        elif _has_no_backups(collector):
            snapshot.backup_target = Target()
        else:
            reason = "only a backup service with Moorage's patches checks them" if is_up else "no backup service is up"
            snapshot.gaps.append(Gap("outside-api", PART, reason))


def backup_faults(target: Target) -> Iterator[Finding]:
    for backup in target.backups:
        if backup.missing:
            advice = (
                "Do not restore it. If its pool or export was renamed or moved, put the data back under the old name."
                f" Otherwise have the owner create a full backup of volume {backup.volume_id}, and then delete this"
                " one. Delete a chain of incremental backups from its newest to its oldest"
            )
            message = f"it is {backup.status}, but {backup.missing}"
            yield findings.BACKUP_DATA_MISSING.found(backup.label, message, Repair(advice))

        elif backup.missing_metadata:
            advice = (
                "If its image was copied from another pool, also copy that object, with `rados get` and `rados put`."
                f" Otherwise have the owner create a full backup of volume {backup.volume_id}"
            )
            message = (
                f"object {backup.missing_metadata} is gone, so a restored volume is not bootable and has no metadata."
                " An encrypted backup also needs that object to find its key"
            )
            yield findings.BACKUP_METADATA_MISSING.found(backup.label, message, Repair(advice))

        elif backup.status.startswith("error"):
            advice = "`openstack volume backup show` gives the cause. Unless its owner needs it, delete the backup"
            message = f"it is in {backup.status}, and may keep data on the target"
            yield findings.BACKUP_ERROR.found(backup.label, message, Repair(advice))

    for path in target.unknown:
        advice = "Keep it if another cloud uses this target, or if the database was restored. It may be the only copy"
        yield findings.BACKUP_DATA_UNKNOWN.found(
            f"backup data {path}", "no backup in the database uses it", Repair(advice)
        )


def _listing(collector: Collector) -> list[JsonObject] | None:
    try:
        return list(list_entries(collector, HOST).values())
    except NotFound:  # an unpatched API knows no such host
        return None


def _has_no_backups(collector: Collector) -> bool:
    try:
        return not collector.api.get("/backups", ALL_PROJECTS | {"limit": "1"})["backups"]
    except RemoteError as error:
        if error.status in (403, 404):  # some clouds turn this API off
            return False
        raise


def _target(entries: list[JsonObject]) -> Target:
    backups = []
    unknown = []

    for entry in entries:
        facts = entry["extra_info"]
        if id := entry["cinder_id"]:
            backup = Backup(id, facts["name"], facts["status"], facts["volume"], facts["created"], facts.get("missing"))
            backups.append(backup._replace(missing_metadata=facts.get("missing_metadata", "")))
        else:
            unknown.append(facts["path"])

    return Target(backups, unknown)


def _unchecked(entries: list[JsonObject]) -> list[Gap]:
    ids_by_reason = defaultdict(list)
    for entry in entries:
        if reason := entry["extra_info"].get("unchecked"):
            ids_by_reason[reason].append(entry["cinder_id"])

    return [Gap("outside-api", PART, f"{reason}: {join_limited(ids, 3)}") for reason, ids in ids_by_reason.items()]
