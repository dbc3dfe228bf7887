"""Repair a difference between the database and the storage."""

from __future__ import annotations

from moorage.cinder.audit.facts import Facts, facts_of
from moorage.cinder.audit.findings import Action
from moorage.cinder.audit.images import DELETED_SUFFIX, Image
from moorage.cinder.audit.snapshot import Snapshot
from moorage.cinder.audit.volume import Volume
from moorage.openstack.audit.findings import Repair

from . import proof
from .commands import TRASH_PERIOD, openstack, rbd, trash
from .proof import Unproven, or_what_is_unknown


@or_what_is_unknown
def find_image(facts: Facts) -> Repair:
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
                " database, the volume may have been deleted since the backup. Otherwise restore it from a backup"
            )
        case copies:
            return Repair(f"Keep {proof.name_images(copies)}. It is unknown whether that has the volume's latest data")


def record_size(snapshot: Snapshot, volume: Volume, image: Image) -> Repair:
    """The size is rounded up, because an unmodified Cinder cuts the image to it."""
    if volume.status not in ("available", "in-use"):
        return Repair(f"Repeat this once the volume is no longer {volume.status}, and before any backup or move")

    version = ["--os-volume-api-version=3.42"] if volume.status == "in-use" else []
    extend = openstack(snapshot.client, *version, "volume", "set", "--size", str(image.gib), volume.id)
    return Repair("Record the image's size before any backup or move", Action.RECORD_SIZE, [extend])


@or_what_is_unknown
def grow_image(volume: Volume, image: Image) -> Repair:
    proof.require_located(image)

    advice = "Have the owner check the data, because the image may have been cut. Growing it adds only zeros"
    return Repair(advice, Action.GROW_IMAGE, rbd(image, "resize", "--size", f"{volume.size}G", image.path))


@or_what_is_unknown
def trash_deleted(image: Image) -> Repair:
    proof.require_removable(image)

    advice = f"Move it to Ceph's trash, which keeps it for at least {TRASH_PERIOD}"
    return Repair(advice, Action.TRASH_IMAGE, trash(image))


@or_what_is_unknown
def compare_copy(snapshot: Snapshot, volume: Volume, copy: Image) -> Repair:
    """A restored database can name the older of two images, so the record does not show which is current."""
    own = facts_of(snapshot, volume).image
    if own is None:
        raise Unproven(f"Keep it, because no other image of volume {volume.id} was seen")

    proof.require_closed(copy)
    return Repair(
        f"The volume uses {own.place}. It is unknown which of the two has the newer data, so compare them before you"
        " move either to Ceph's trash"
    )


def adopt_image(snapshot: Snapshot, image: Image) -> Repair:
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
