"""Join a volume with its image, its other copies and the temporary records of its moves."""

from collections.abc import Sequence
from enum import Enum, auto
from typing import Final, NamedTuple

from .images import Image, Storage
from .snapshot import Snapshot
from .volume import Volume

_DRIVEN_ELSEWHERE: Final = ("reserved", "attaching", "detaching", "backing-up", "restoring-backup")
"""States whose operation survives a restart of the volume service."""


class Presence(Enum):
    """Whether a volume's backend has its image."""

    PRESENT = auto()
    MISSING = auto()
    NOT_ASKED = auto()
    NOT_LISTED = auto()
    """The backend's service is down or disabled, or its listing failed."""
    UNSUPPORTED = auto()
    """The backend's driver has no listing that could be compared."""
    CHANGING = auto()
    """The volume changed while the images were listed."""


class Facts(NamedTuple):
    volume: Volume
    presence: Presence
    image: Image | None = None
    copies: Sequence[Image] = ()
    """Images whose names have the volume's ID, but which no record uses."""
    temporary: Sequence[Volume] = ()
    """The records that Cinder created to move this volume."""
    sharing_image: Sequence[Volume] = ()
    """Other records that use the same image, or may do so."""
    sharing_key: Sequence[Volume] = ()


def facts_of(snapshot: Snapshot, volume: Volume) -> Facts:
    storage = snapshot.storage
    if storage is None:
        return Facts(volume, Presence.NOT_ASKED)

    named = [image for id in sorted({volume.id, volume.image_id}) for image in storage.images_by_id.get(id, ())]
    image = next((image for image in named if storage.is_image_of(image, volume)), None)

    namesakes = [other for other in storage.volumes_by_image_id.get(volume.image_id, ()) if other.id != volume.id]
    return Facts(
        volume,
        _presence(storage, volume, image),
        image,
        copies=[image for image in named if not storage.users_of(image)],
        temporary=storage.volumes_by_owner.get(volume.id, ()),
        sharing_image=[other for other in namesakes if _may_share_store(storage, volume, other)],
        sharing_key=[other for other in storage.volumes_by_key.get(volume.key_id, ()) if other.id != volume.id],
    )


def was_interrupted(snapshot: Snapshot, volume: Volume) -> bool:
    """Whether every service that could run the volume's operation has restarted since that began."""
    if volume.status in _DRIVEN_ELSEWHERE:
        return False

    starts = [service.started_at for service in snapshot.services_of(volume.backend)]
    return bool(starts) and all(start is not None and start > volume.updated_at for start in starts)


def _presence(storage: Storage, volume: Volume, image: Image | None) -> Presence:
    if volume.id in storage.changed or storage.volumes.get(volume.id) != volume:
        return Presence.CHANGING
    if image is not None:
        return Presence.PRESENT
    if volume.backend in storage.stores or not volume.backend:
        return Presence.MISSING
    return Presence.UNSUPPORTED if volume.backend in storage.unsupported else Presence.NOT_LISTED


def _may_share_store(storage: Storage, volume: Volume, other: Volume) -> bool:
    store = storage.stores.get(volume.backend)
    other_store = storage.stores.get(other.backend)
    if store is None or other_store is None:
        return True

    if store.is_ceph != other_store.is_ceph:
        return False

    # Only an FSID and a pool tell two stores apart. One export can have several addresses.
    return store == other_store or not (store.fsid and other_store.fsid)
