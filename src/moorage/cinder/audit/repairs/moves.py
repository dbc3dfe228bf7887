"""Repair a move that was interrupted, or that left a temporary record behind.

Ceph copies between two pools under the image's own name. For any other move, Cinder creates a target record, fills its
image, swaps the two records, and deletes the one that now names the source. It changes the source only after the copy.
"""

from typing import Final

from moorage.cinder.audit.facts import Facts, facts_of
from moorage.cinder.audit.findings import Action
from moorage.cinder.audit.images import Image
from moorage.cinder.audit.snapshot import Snapshot
from moorage.cinder.audit.volume import Volume
from moorage.openstack.audit.findings import Repair

from . import proof
from .commands import trash, volume_action
from .proof import Unproven, or_what_is_unknown
from .volumes import deletion

_MOVABLE_STATES: Final = ("available", "retyping", "maintenance")


@or_what_is_unknown
def cancel_move(snapshot: Snapshot, volume: Volume) -> Repair:
    facts = facts_of(snapshot, volume)
    proof.require_listing(facts)
    proof.require_detached(volume)

    if volume.migration_status == "completing":
        raise Unproven(
            "Cinder was swapping the two records and their images, and it is unknown how far it got. Export both images"
            " before you change either"
        )
    if volume.status not in _MOVABLE_STATES:
        raise Unproven(f"The volume is also {volume.status}, so it is unknown whether its data is complete")

    source = proof.require_whole_image(facts)
    proof.require_stopped(snapshot, volume)
    proof.require_closed(source)

    commands = _discard_ceph_copy(facts, source)
    for record in facts.temporary:
        if record.is_move_target:
            commands += _discard_target(snapshot, volume, facts_of(snapshot, record))

    reset = {"os-reset_status": {"status": "available", "migration_status": "none"}}
    commands.append(volume_action(snapshot.client, volume, reset))

    advice = f"The volume's data is in {source.place}. Cancel the move"
    if volume.status == "retyping":
        advice += ". Its quota for the new type stays reserved for a day by default"
    return Repair(advice, Action.CANCEL_MOVE, commands)


@or_what_is_unknown
def delete_leftover(snapshot: Snapshot, record: Volume) -> Repair:
    if snapshot.storage is None:
        raise Unproven(f"Do not delete it yet. {proof.ASK_FOR_STORAGE}")

    facts = facts_of(snapshot, record)
    proof.require_listing(facts)
    commands = []

    owner = snapshot.storage.volumes.get(record.owner_id)
    if owner is None:
        reason = "The volume that it belonged to no longer exists"
    elif owner.is_moving or owner.has_failed:
        raise Unproven(f"Keep it until volume {owner.id} has moved or is repaired")
    else:
        reason = f"Volume {owner.id} has its data in {proof.require_whole_image(facts_of(snapshot, owner)).place}"

    if record.is_move_target:
        # The source's service fills the target, and Cinder deletes no record with this migration status.
        proof.require_stopped(snapshot, record._replace(pool=owner.pool if owner else ""))
        commands.append(volume_action(snapshot.client, record, {"os-reset_status": {"migration_status": "none"}}))

    *trash_image, delete = deletion(snapshot, facts)
    return Repair(f"{reason}. Delete the leftover", Action.DELETE_LEFTOVER, [*trash_image, *commands, delete])


def _discard_ceph_copy(facts: Facts, source: Image) -> list[str]:
    """Build the commands that trash the partial copy of an interrupted Ceph move, if there is one.

    The partial image would fail the next move. Raise Unproven if the copy may have newer data.
    """
    copies = [image for image in facts.copies if image.is_exact and not image.is_deleted]
    if not copies:
        return []

    copy = copies[0]
    has_target = any(record.is_move_target for record in facts.temporary)
    was_copying = facts.volume.migration_status == "migrating" and not has_target
    fits_source = copy.name == source.name and copy.store.fsid == source.store.fsid
    if len(copies) > 1 or not was_copying or not fits_source:
        raise Unproven(f"It is unknown whether {proof.name_images(copies)} has newer data, so compare the images first")

    proof.require_removable(copy)
    return trash(copy)


def _discard_target(snapshot: Snapshot, volume: Volume, target: Facts) -> list[str]:
    """Build the commands that discard a move's target by completing the move with an error.

    Unlike a deletion, that request keeps the encryption key that the target shares with the volume. A target's image on
    Ceph is moved to the trash first.
    """
    proof.require_listing(target)
    proof.require_detached(target.volume)
    proof.require_own_image(target)

    body = {"os-migrate_volume_completion": {"new_volume": target.volume.id, "error": True}}
    discard = volume_action(snapshot.client, volume, body)
    if target.image is None or not target.image.store.is_ceph:
        return [discard]

    proof.require_removable(target.image)
    return [*trash(target.image), discard]
