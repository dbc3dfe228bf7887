"""Judge the differences between the volumes in Cinder's database and the images on the storage."""

from collections.abc import Iterable, Iterator
from typing import Final

from moorage.openstack.audit.findings import Finding, Gap, Repair

from . import findings
from .facts import Presence, facts_of
from .images import GIB, Image, Storage
from .repairs import images as repairs
from .repairs.proof import name_images
from .snapshot import Snapshot
from .volume import SETTLED_STATES, Volume

MAX_HEADER: Final = 16 * 2**20
"""The bytes by which the image of an encrypted volume may exceed its record."""
_KEEPS_IMAGE: Final = (*SETTLED_STATES, "reserved", "error_extending")


def differences(snapshot: Snapshot, storage: Storage) -> Iterator[Finding]:
    for volume in storage.volumes.values():
        yield from image_faults(snapshot, volume)

    undecided = set(_perhaps_needed(storage))
    for image in storage.images:
        if image.store.is_ceph and not storage.users_of(image) and image not in undecided:
            yield from _unused(snapshot, storage, image)

    for image in storage.half_removed:
        if not any(_is_busy(storage, volume) for volume in storage.namesakes_of(image)):
            message = "its removal has not finished, so it keeps part of its data"
            repair = repairs.finish_removal(storage, image)
            yield findings.IMAGE_OF_DELETED_VOLUME.found(image.label, message, repair, image.store.backends[0])


def image_faults(snapshot: Snapshot, volume: Volume) -> Iterator[Finding]:
    if not volume.pool or not _is_idle(volume):
        return

    facts = facts_of(snapshot, volume)
    if facts.presence is Presence.MISSING and snapshot.storage is not None:
        message = f"{snapshot.storage.stores[volume.backend].label} has no image for it, or cannot open that"
        yield findings.IMAGE_MISSING.found(
            f"volume {volume.id}", message, repairs.find_image(snapshot, facts), volume.backend
        )

    is_plain = _lacks_encryption(snapshot, volume) and facts.presence is not Presence.CHANGING
    if is_plain:
        message = "its type is encrypted, but it has no key, so its data is stored as plain text"
        advice = "Have its owner copy the data to a new volume of this type inside a server, and then delete this one"
        yield findings.VOLUME_NOT_ENCRYPTED.found(volume.label, message, Repair(advice), volume.backend)

    image = facts.image
    if image is None or facts.presence is not Presence.PRESENT:
        return

    if image.has_foreign_format:
        yield _wrong_format(image, volume)

    stored = image.bytes or image.gib * GIB
    size = f"{stored} bytes" if stored % GIB else f"{stored // GIB} GiB"
    sizes = f"it has {size}, and the database gives volume {volume.id} {volume.size} GiB"
    if _is_larger(image, volume, has_header=volume.is_encrypted or is_plain):
        yield findings.IMAGE_LARGER.found(
            image.label, sizes, repairs.record_size(snapshot, volume, image), volume.backend
        )
    elif image.is_smaller_than(volume):
        yield findings.IMAGE_SMALLER.found(image.label, sizes, repairs.grow_image(volume, image), volume.backend)


def _wrong_format(image: Image, volume: Volume) -> Finding:
    if image.store.is_ceph:
        effect = "no server can attach it"
        step = f"Back up volume {volume.id}, and restore that backup into a volume of the same type on an NFS backend"
    else:
        effect = "its backups do not restore to NFS"
        step = f"Have the owner of volume {volume.id} copy it to a new volume inside a server"

    message = f"it has the format {image.format}, which belongs to another kind of backend, so {effect}"
    return findings.IMAGE_WRONG_FORMAT.found(image.label, message, Repair(f"The data is whole. {step}"), volume.backend)


def unchecked_sizes(snapshot: Snapshot, volumes: Iterable[Volume]) -> Iterator[Gap]:
    rounded = []
    for volume in volumes:
        image = facts_of(snapshot, volume).image if volume.is_encrypted else None
        if image and image.store.is_ceph and image.bytes is None and image.gib == volume.size + 1:
            rounded.append(image)

    if rounded:
        reason = "Cinder rounds sizes up to GiB, so a header looks like an extra GiB; compare the bytes of "
        yield Gap("outside-api", "sizes of encrypted volumes", reason + name_images(rounded))


def unchecked_clones(storage: Storage) -> Iterator[Gap]:
    if images := _perhaps_needed(storage):
        reason = f"Cinder does not show whether a deleted clone still needs {name_images(images)}"
        yield Gap("outside-api", "images of deleted volumes", reason)


def _is_idle(volume: Volume) -> bool:
    return volume.status in _KEEPS_IMAGE and not volume.is_moving


def _is_busy(storage: Storage, volume: Volume) -> bool:
    return volume.id in storage.changed or not _is_idle(volume)


def _lacks_encryption(snapshot: Snapshot, volume: Volume) -> bool:
    storage = snapshot.storage
    return storage is not None and volume.type_id in storage.encrypted_types and not volume.is_encrypted


def _is_larger(image: Image, volume: Volume, *, has_header: bool) -> bool:
    if not image.store.is_ceph:
        return False
    if image.bytes is None:
        return image.gib > volume.size + (1 if has_header else 0)
    return image.bytes > volume.size * GIB + (MAX_HEADER if has_header else 0)


def _unused(snapshot: Snapshot, storage: Storage, image: Image) -> Iterator[Finding]:
    backend = image.store.backends[0]
    namesakes = storage.namesakes_of(image)
    is_busy = any(_is_busy(storage, volume) for volume in namesakes)

    if image.is_deleted:
        is_last_copy = any(facts_of(snapshot, volume).image is None for volume in namesakes)
        if not is_busy and not is_last_copy and not _has_clones(storage, image):
            message = f"its volume was deleted, and it keeps up to {image.gib} GiB; only a clone would need it"
            yield findings.IMAGE_OF_DELETED_VOLUME.found(image.label, message, repairs.trash_deleted(image), backend)

    elif not namesakes or not image.is_exact:
        message = f"no volume in the database has these {image.gib} GiB"
        message += ", and the image is in use" if image.watchers else ""
        repair = repairs.identify_image(snapshot, image, namesakes)
        yield findings.IMAGE_UNKNOWN.found(image.label, message, repair, backend)

    elif not is_busy:
        volume = namesakes[0]
        message = f"the database places volume {volume.id} on {volume.backend or 'no backend'}"
        repair = repairs.compare_copy(snapshot, volume, image)
        yield findings.IMAGE_OF_OTHER_BACKEND.found(image.label, message, repair, backend)


def _has_clones(storage: Storage, image: Image) -> bool:
    return image.id in storage.source_ids if image.clones is None else image.clones > 0


def _perhaps_needed(storage: Storage) -> list[Image]:
    """List the deleted images that have no known clone, but may still be the parent of a needed image.

    The API hides a deleted volume's source. So if one deleted image is needed, any other may be its parent.
    """
    deleted = [image for image in storage.images if image.is_deleted and image.clones is None]
    stores = {image.store for image in deleted if _has_clones(storage, image)}
    return [image for image in deleted if image.store in stores and not _has_clones(storage, image)]
