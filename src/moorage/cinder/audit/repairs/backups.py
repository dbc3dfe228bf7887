"""Advise a restore only from a backup whose data was seen."""

from moorage.cinder.audit.snapshot import Snapshot
from moorage.cinder.audit.volume import Volume
from moorage.core.listing import join_limited


def restore_advice(snapshot: Snapshot, volume: Volume) -> str:
    target = snapshot.backup_target
    if target is None:
        return "Before any restore, check the backups with `moorage cinder audit --compare-storage`"

    usable = [backup for backup in target.backups if backup.volume_id == volume.id and backup.has_data]
    if not usable:
        return "No backup of this volume was found with its data. Restore no backup that this audit reports"

    usable.sort(key=lambda backup: backup.created, reverse=True)
    newest = join_limited([f"{backup.id} ({backup.created})" for backup in usable], 3)
    return f"To get its data back, restore one of these backups into a new volume: {newest}"
