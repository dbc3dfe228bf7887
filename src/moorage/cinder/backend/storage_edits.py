"""Find the edits that point a backend at other storage. Its volumes do not move with it."""

from collections.abc import Iterable, Iterator
from typing import Final

from moorage.cinder.types.backend import CinderBackendSpec
from moorage.cinder.types.ceph import CephPool
from moorage.core.edits import Edit
from moorage.core.meta import JsonObject, value_at

_ZONE: Final = "backend_availability_zone"
_HELD: Final = "existing {0} do not move, so the change is held back while there are any, unless it is a revert"
_IN_OLD_POOL: Final = (
    "existing backups stay in the old pool, so keep that pool and the Ceph user's access to it;"
    " the next backup of each volume must be a full one"
)


def spec_edits(old: CinderBackendSpec, new: CinderBackendSpec) -> Iterator[Edit]:
    if old.nfs and new.nfs:
        yield from export_edits(old.nfs.share, new.nfs.share, "volumes")
    if old.rbd and new.rbd:
        yield from pool_edits("spec.rbd", old.rbd, new.rbd, "volumes")
    before, after = ((spec.extra_options or {}).get(_ZONE, "") for spec in (old, new))
    if before != after:
        effect = "existing volumes stay in the previous zone, where no backend may be left to clone them"
        yield Edit(f"spec.extraOptions[{_ZONE}]", before, after, effect)


def warnings_for(edits: Iterable[Edit], stored: JsonObject) -> Iterator[str]:
    """Describe the edits of a stored object, except those that revert a held change."""
    for edit in edits:
        if edit.after != value_at(stored, "status", "heldChange", "inEffect", edit.path):
            yield str(edit)


def pool_edits(path: str, old: CephPool, new: CephPool, what: str) -> Iterator[Edit]:
    """Yield an edit of the pool. Only the test before a rollout can tell whether new monitors are another cluster."""
    if old.pool != new.pool:
        yield Edit(f"{path}.pool", old.pool, new.pool, _IN_OLD_POOL if what == "backups" else _HELD.format(what))


def export_edits(old: str, new: str, what: str) -> Iterator[Edit]:
    """Yield an edit for the server and for the path of an NFS export, if they differ between `old` and `new`.

    Each volume records the export as it was written, so even another name of the same server strands it.
    """
    for field, before, after in zip(("server", "path"), old.split(":", 1), new.split(":", 1), strict=False):
        if before != after:
            yield Edit(f"spec.nfs.{field}", before, after, _HELD.format(what))
