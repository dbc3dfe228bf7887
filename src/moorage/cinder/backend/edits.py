"""Find the edits that point a backend at other storage. Its volumes do not move with it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from moorage.cinder import ceph
from moorage.cinder.types.backend import CinderBackendSpec
from moorage.cinder.types.ceph import CephPool
from moorage.core.edits import Edit
from moorage.core.meta import JsonObject, value_at
from moorage.render.ini import read_ini

_ZONE: Final = "backend_availability_zone"
_STRANDED: Final = (
    "existing {0} do not move, so Cinder can no longer use them, and deleting them leaves their data behind"
)
_IN_OLD_POOL: Final = (
    "existing backups stay in the old pool, so keep that pool and the Ceph user's access to it;"
    " the next backup of each volume must be a full one"
)
_FIX: Final = (
    "; attach the new storage as another backend and move the volumes, which needs the Cinder's spec.volume.migrateTo"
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


def mounted_edits(files: Mapping[str, bytes], name: str, spec: CinderBackendSpec) -> list[Edit]:
    """Compare a backend's storage with the one in the files that its Deployment mounts."""
    text = {file: content.decode(errors="replace") for file, content in files.items() if file != "keyring"}
    if spec.nfs and "shares" in text:
        return list(export_edits(text["shares"].strip(), spec.nfs.share, "volumes"))
    pool = read_ini(text.get("backend.conf", "")).get(name, {}).get("rbd_pool")
    monitors = ceph.monitors_in(text.get("ceph.conf", ""))
    if not (spec.rbd and pool and monitors):
        return []
    old = spec.rbd.model_copy(update={"pool": pool, "monitors": monitors})
    return list(pool_edits("spec.rbd", old, spec.rbd, "volumes"))


def pool_edits(path: str, old: CephPool, new: CephPool, what: str) -> Iterator[Edit]:
    effect = _stranding(what)
    if old.pool != new.pool:
        yield Edit(f"{path}.pool", old.pool, new.pool, _IN_OLD_POOL if what == "backups" else effect)
    if not _hosts(old.monitors) & _hosts(new.monitors):
        before = ", ".join(old.monitors)
        after = ", ".join(new.monitors)
        yield Edit(f"{path}.monitors", before, after, f"unless this is the same Ceph cluster, {effect}")


def _stranding(what: str) -> str:
    return _STRANDED.format(what) + (_FIX if what == "volumes" else "; restore or delete them first")


def _hosts(monitors: Sequence[str]) -> set[str]:
    return {monitor.partition(":")[0].lower() for monitor in monitors}


def export_edits(old: str, new: str, what: str) -> Iterator[Edit]:
    """Yield an edit for the server and for the path of an NFS export, if they differ between `old` and `new`.

    Each volume records the export as it was written, so even another name of the same server strands it.
    """
    for field, before, after in zip(("server", "path"), old.split(":", 1), new.split(":", 1), strict=False):
        if before != after:
            yield Edit(f"spec.nfs.{field}", before, after, _stranding(what))
