"""Repair a difference between the database and the storage."""

import re
from collections.abc import Sequence
from typing import Final

from moorage.cinder.audit.facts import Facts, facts_of
from moorage.cinder.audit.findings import Action
from moorage.cinder.audit.images import DELETED_SUFFIX, Image, Storage
from moorage.cinder.audit.snapshot import Snapshot
from moorage.cinder.audit.volume import Volume
from moorage.openstack.audit.findings import Repair

from . import proof
from .backups import restore_advice
from .commands import TRASH_PERIOD, openstack, rbd, trash
from .proof import Unproven, or_what_is_unknown

_OWNERS: Final = {
    r"[0-9a-f-]{36}_disk.*": "a disk of a Nova server",
    r"[0-9a-f-]{36}": "a Glance image",
    r"volume-.+\.backup\..+": "a backup of a volume",
    r"csi-(vol|snap)-.+": "a Kubernetes volume of Ceph CSI",
}
"""By the names that other users of a pool give their images."""


@or_what_is_unknown
def find_image(snapshot: Snapshot, facts: Facts) -> Repair:
    volume = facts.volume
    match facts.copies:
        case [image] if image.is_deleted and image.id == volume.image_id and volume.backend in image.store.backends:
            proof.require_located(image)
            advice = "Its only image is marked as deleted, as after a restore of the database. Give it its name back"
            rename = rbd(image, "rename", image.path, image.path.removesuffix(DELETED_SUFFIX))
            return Repair(advice, Action.UNDELETE_IMAGE, rename)
        case []:
            return Repair(
                "Check that the backend uses the right pool or export, and look in Ceph's trash. After a restore of the"
                f" database, the volume may have been deleted since. {restore_advice(snapshot, volume)}"
            )
        case copies:
            return Repair(f"Keep {proof.name_images(copies)}. It is unknown whether that has the volume's latest data")


def record_size(snapshot: Snapshot, volume: Volume, image: Image) -> Repair:
    """Build the repair that extends a volume's record to the size of its image.

    The size is rounded up, because an unmodified Cinder cuts the image to it.
    """
    if volume.status not in ("available", "in-use"):
        return Repair(f"Repeat this once the volume is no longer {volume.status}, and before any backup or move")

    version = ["--os-volume-api-version=3.42"] if volume.status == "in-use" else []
    extend = openstack(snapshot.client, *version, "volume", "set", "--size", str(image.gib), volume.id)
    return Repair("Record the image's size before any backup or move", Action.RECORD_SIZE, [extend])


@or_what_is_unknown
def grow_image(volume: Volume, image: Image) -> Repair:
    advice = "Have the owner check the data, because the image may have been cut. Growing it adds only zeros"
    if not image.store.is_ceph:
        return Repair(f"{advice}. To grow this file, detach volume {volume.id} and extend it by 1 GiB")

    proof.require_located(image)
    return Repair(advice, Action.GROW_IMAGE, rbd(image, "resize", "--size", f"{volume.size}G", image.path))


@or_what_is_unknown
def trash_deleted(image: Image) -> Repair:
    proof.require_removable(image)

    advice = f"Move it to Ceph's trash, which keeps it for at least {TRASH_PERIOD}"
    return Repair(advice, Action.TRASH_IMAGE, trash(image))


@or_what_is_unknown
def compare_copy(snapshot: Snapshot, volume: Volume, copy: Image) -> Repair:
    """Advise comparing a volume's image with its copy before either is removed.

    A restored database can name the older of two images, so the record does not show which is current.
    """
    own = facts_of(snapshot, volume).image
    if own is None:
        raise Unproven(f"Keep it, because no other image of volume {volume.id} was seen")

    proof.require_closed(copy)
    return Repair(
        f"The volume uses {own.place}. It is unknown which of the two has the newer data, so compare them before you"
        " move either to Ceph's trash"
    )


@or_what_is_unknown
def finish_removal(storage: Storage, image: Image) -> Repair:
    """Build the repair that finishes the interrupted removal of an image that no volume uses.

    The command names the image by its ID in Ceph's trash, so it cannot reach a new image of the same name.
    """
    if not image.is_exact:
        return _leave_alone(image)

    proof.require_located(image)
    for volume in storage.users_of(image):
        raise Unproven(f"Keep it while volume {volume.id} exists, because it may have the rest of that volume's data")

    remove = rbd(image, "trash", "rm", f"{image.store.pool}/{image.trash_id}")
    return Repair(
        "Its volume no longer uses it, and nobody can open it. Finish the removal", Action.FINISH_REMOVAL, remove
    )


def identify_image(snapshot: Snapshot, image: Image, namesakes: Sequence[Volume]) -> Repair:
    """Advise on an image that no volume uses. `namesakes` have their ID in its name."""
    if image.is_exact:
        return _adopt(snapshot, image)
    if namesakes and not _likely_owner(image):
        return compare_copy(snapshot, namesakes[0], image)
    return _leave_alone(image)


def _likely_owner(image: Image) -> str:
    return next((owner for pattern, owner in _OWNERS.items() if re.fullmatch(pattern, image.name)), "")


def _leave_alone(image: Image) -> Repair:
    owner = _likely_owner(image) or "the data of another user of this pool"
    return Repair(f"Leave it alone. Cinder gives no volume such a name, so it is probably {owner}")


def _adopt(snapshot: Snapshot, image: Image) -> Repair:
    if image.watchers:
        return Repair(
            "Leave it alone, because it is in use, perhaps by another cloud. Adoption renames an image, so its user"
            " would lose it"
        )

    advice = (
        "Its owner is unknown. Adoption renames the image, so another cloud that uses this pool would lose it. Only if"
        " it is this cloud's, as after a restore of the database, adopt it into its owner's project, with its type"
    )
    backend = image.store.backends[0]
    place = "--cluster" if snapshot.is_cluster(backend) else "--host"

    words = ["--os-project-id", "PROJECT_ID", "--os-volume-api-version=3.16", "volume", "create", "--type", "TYPE"]
    words += ["--non-bootable", f"{place}={snapshot.pool_of(backend)}", f"--remote-source=source-name={image.name}"]
    return Repair(advice, Action.ADOPT_IMAGE, [openstack(snapshot.client, *words)], ("PROJECT_ID", "TYPE"))
