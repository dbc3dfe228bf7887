"""The images on the storage, and the records that use them."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

from .volume import Volume

DELETED_SUFFIX: Final = ".deleted"
GIB: Final = 2**30


class Store(NamedTuple):
    """A Ceph pool or an NFS export."""

    backends: tuple[str, ...]
    is_ceph: bool
    fsid: str = ""
    pool: str = ""

    @property
    def label(self) -> str:
        return f"{self.backends[0]} (Ceph pool {self.pool})" if self.pool else self.backends[0]


class Image(NamedTuple):
    """An RBD image or a file. A figure is None if the service does not report it."""

    store: Store
    name: str
    gib: int
    """Rounded up."""
    id: str = ""
    """The volume ID that occurs in its name."""
    is_exact: bool = False
    """Whether Cinder itself would give that volume's image this name."""
    bytes: int | None = None
    """For a qcow2 file, those of the disk in it."""
    watchers: int | None = None
    clones: int | None = None
    snapshots: int | None = None
    trash_id: str = ""
    """Set once Ceph has begun to remove it."""
    format: str = ""
    """For an encrypted volume, qcow2 or luks. Empty if it is unknown."""

    @property
    def is_deleted(self) -> bool:
        """Whether the image belongs to a deleted volume, judging by its name.

        The driver renames the image of a deleted volume that has clones.
        """
        return self.is_exact and self.name.endswith(DELETED_SUFFIX)

    @property
    def path(self) -> str:
        return f"{self.store.pool}/{self.name}"

    @property
    def place(self) -> str:
        return f"{self.name} on {self.store.label}"

    @property
    def label(self) -> str:
        return f"image {self.name} on {self.store.backends[0]}"

    @property
    def has_foreign_format(self) -> bool:
        """Whether the image has the encryption format of the other kind of storage.

        Ceph serves an encrypted volume as LUKS, and NFS as qcow2.
        """
        return self.format == ("qcow2" if self.store.is_ceph else "luks")

    def is_smaller_than(self, volume: Volume) -> bool:
        if self.bytes is not None:
            return self.bytes < volume.size * GIB
        return self.store.is_ceph and self.gib < volume.size  # a qcow2 file grows with its data


@dataclass(frozen=True)
class Storage:
    """Every volume by ID, and the images of the backends that list them."""

    volumes: Mapping[str, Volume]
    changed: Collection[str]
    """The volumes that were created, changed or deleted during the listing."""
    stores: Mapping[str, Store]
    """By backend, for those that were listed."""
    unsupported: Collection[str]
    images: Sequence[Image]
    half_removed: Sequence[Image] = ()
    """These cannot be opened, so they count as no volume's image or copy."""
    encrypted_types: Collection[str] = ()
    """Of the types that have a volume without a key, the IDs of those that promise encryption."""

    def is_image_of(self, image: Image, volume: Volume) -> bool:
        has_name = image.is_exact and not image.is_deleted and image.id == volume.image_id
        return has_name and volume.backend in image.store.backends

    def users_of(self, image: Image) -> list[Volume]:
        return [volume for volume in self.volumes_by_image_id.get(image.id, ()) if self.is_image_of(image, volume)]

    def namesakes_of(self, image: Image) -> list[Volume]:
        """The volumes whose current or former images have the ID in this one's name."""
        former = [self.volumes[image.id]] if image.id in self.volumes else []
        return [*dict.fromkeys([*self.volumes_by_image_id.get(image.id, ()), *former])]

    @cached_property
    def images_by_id(self) -> Mapping[str, Sequence[Image]]:
        return _index(self.images, lambda image: image.id)

    @cached_property
    def volumes_by_image_id(self) -> Mapping[str, Sequence[Volume]]:
        return _index(self.volumes.values(), lambda volume: volume.image_id)

    @cached_property
    def volumes_by_owner(self) -> Mapping[str, Sequence[Volume]]:
        return _index(self.volumes.values(), lambda volume: volume.owner_id)

    @cached_property
    def volumes_by_key(self) -> Mapping[str, Sequence[Volume]]:
        return _index(self.volumes.values(), lambda volume: volume.key_id)

    @cached_property
    def source_ids(self) -> Collection[str]:
        return {volume.source_id for volume in self.volumes.values()}


def _index[T](items: Iterable[T], key_of: Callable[[T], str]) -> dict[str, list[T]]:
    index = defaultdict(list)
    for item in items:
        if key := key_of(item):
            index[key].append(item)
    return dict(index)
