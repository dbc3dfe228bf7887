"""Repair a volume that has failed, or is stuck in an operation other than a move."""

from moorage.cinder.audit.facts import Facts, Presence, facts_of
from moorage.cinder.audit.findings import Action
from moorage.cinder.audit.snapshot import Snapshot
from moorage.cinder.audit.volume import Volume
from moorage.openstack.audit.findings import Repair

from . import proof
from .backups import restore_advice
from .commands import openstack, trash
from .proof import Unproven, or_what_is_unknown


@or_what_is_unknown
def repair_volume(snapshot: Snapshot, volume: Volume) -> Repair:
    facts = facts_of(snapshot, volume)
    if not volume.pool:
        return _delete_unplaced(snapshot, facts)

    match volume.status:
        case "error_extending" | "extending" | "uploading" | "backing-up":
            return _reset(snapshot, facts)
        case "error_deleting" | "deleting":
            return _finish_deletion(snapshot, facts)
        case "error" | "creating" | "downloading":
            return _delete_if_empty(snapshot, facts)
        case "error_restoring" | "restoring-backup":
            return Repair(
                f"Run `moorage cinder explain-volume {volume.id}`. If Cinder said that nothing was written, the volume"
                " is unchanged: delete it if it was created for the restore, and otherwise set its state to available."
                " Without that message it may be only partly restored, so do not reset it, and search the log of"
                f" cinder-backup for its ID. {restore_advice(snapshot, volume)}"
            )
        case "reserved":
            return Repair(
                "Nova's state is unknown. `openstack --os-volume-api-version 3.27 volume attachment list --all-projects"
                f" --volume-id {volume.id}` names the server. Unless that is shelved, detach the volume in Nova. If"
                " Nova does not know the attachment, delete it with"
                " `openstack --os-volume-api-version 3.27 volume attachment delete ID`"
            )
        case "attaching" | "detaching":
            return Repair(
                "Nova's state is unknown. Find the server among the volume's attachments. Unless that is shelved,"
                " detach the volume in Nova"
            )
        case _:
            return Repair("It is unknown whether its data is complete. Search the volume service's log for its ID")


def deletion(snapshot: Snapshot, facts: Facts) -> list[str]:
    """Delete a record. Cinder would destroy its image at once, so that moves to the trash first."""
    volume = facts.volume
    proof.require_detached(volume)
    proof.require_own_key(facts)
    if volume.is_in_group:
        raise Unproven(f"Remove volume {volume.id} from its group, and repeat this command")

    delete = openstack(snapshot.client, "volume", "delete", "--force", volume.id)
    if facts.image is None:
        return [delete]

    proof.require_own_image(facts)
    if not facts.image.store.is_ceph:
        raise Unproven(f"An export has no trash. Move {facts.image.place} to another folder, and repeat this command")

    proof.require_removable(facts.image)
    return [*trash(facts.image), delete]


def _delete_unplaced(snapshot: Snapshot, facts: Facts) -> Repair:
    if facts.volume.status not in ("creating", "error"):
        proof.require_listing(facts)
    _require_no_copies(facts)

    advice = "The volume reached no backend, so it has no data. Delete it, and have its owner create it again"
    return Repair(advice, Action.DELETE_EMPTY_VOLUME, deletion(snapshot, facts))


def _delete_if_empty(snapshot: Snapshot, facts: Facts) -> Repair:
    proof.require_listing(facts)
    if facts.image is not None:
        raise Unproven(
            f"It is unknown whether {facts.image.place} is complete, so do not reset the volume. Search the logs of"
            " the volume and backup services for its ID. If its creation failed, set its state to error, and have its"
            " owner delete it"
        )

    _require_no_copies(facts)
    _require_ended(snapshot, facts.volume)
    if facts.volume.key_id and facts.volume.status == "error":
        raise Unproven("It has no image, but deleting it deletes its key. Ask its owner whether it ever had data")

    advice = "The volume has no image. Search the volume service's log for the cause, and delete the record"
    return Repair(advice, Action.DELETE_EMPTY_VOLUME, deletion(snapshot, facts))


def _finish_deletion(snapshot: Snapshot, facts: Facts) -> Repair:
    proof.require_listing(facts)
    _require_ended(snapshot, facts.volume)

    advice = "Its deletion was requested. Fix any cause in the volume service's log, and finish the deletion"
    return Repair(advice, Action.FINISH_DELETION, deletion(snapshot, facts))


def _reset(snapshot: Snapshot, facts: Facts) -> Repair:
    """Build the repair that resets a volume's status after a failed or stuck extension, upload or backup.

    These operations start only from a usable volume, and overwrite none of its data.
    """
    volume = facts.volume
    if facts.presence is not Presence.UNSUPPORTED:
        image = proof.require_whole_image(facts)
        if not volume.is_attached:
            proof.require_closed(image)
    _require_ended(snapshot, volume)

    status = "in-use" if volume.is_attached else "available"
    advice = "The operation changed none of its data. Reset the volume, and repeat the operation"
    reset = openstack(snapshot.client, "volume", "set", "--state", status, volume.id)
    return Repair(advice, Action.RESET_STATUS, [reset])


def _require_ended(snapshot: Snapshot, volume: Volume) -> None:
    if not volume.has_failed:
        proof.require_stopped(snapshot, volume)


def _require_no_copies(facts: Facts) -> None:
    if facts.copies:
        raise Unproven(f"Keep the volume, because {proof.name_images(facts.copies)} may have its data")
