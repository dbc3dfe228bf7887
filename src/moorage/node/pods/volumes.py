"""Create and update a pod's volumes on disk.

Projected files are symlinks into `..data`, which is swapped atomically, so readers never see a mix of versions.
"""

import os
import shutil
import stat
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from moorage.core.digest import content_hash
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, is_terminating
from moorage.node.pods.directories import chown_tree
from moorage.node.pods.environment import Missing, PodContext
from moorage.node.pods.payload import PROJECTIONS, Content, Payload, payload
from moorage.process.files import create_directory, write_if_changed

_DATA = "..data"
_KERNELS = (Path("/proc"), Path("/sys"), Path("/dev"))


@dataclass(frozen=True, slots=True)
class VolumePath:
    """A volume's host path. `ours` means that the node created it and may add mount points to it."""

    path: Path
    read_only: bool = False
    ours: bool = True


@dataclass(frozen=True, slots=True)
class PodVolumes:
    """One pod's volumes.

    Attributes:
        folder: the directory of the pod's own volumes.
        claims: the directory of all PersistentVolumeClaims.
        owner: the UID and GID of new files, or None for the node's own.
        forbidden: the data directory, which no hostPath may expose.
    """

    folder: Path
    claims: Path
    owner: int | None = None
    forbidden: Path | None = None

    def prepare(self, volumes: list[JsonObject], facts: PodContext) -> Mapping[str, VolumePath]:
        """Create or update all volumes. Raises Missing for an absent source, and InputError for other failures."""
        places: dict[str, VolumePath] = {}
        for volume in volumes:
            with _volume_errors(volume):
                places[volume["name"]] = self._one(volume, facts)
        return places

    def refresh(self, volumes: list[JsonObject], facts: PodContext) -> None:
        """Update projected volumes in place. One whose source was deleted keeps its content. Raises InputError."""
        for volume in volumes:
            if any(source in volume for source in PROJECTIONS):
                with _volume_errors(volume), suppress(Missing):
                    write(self.folder / volume["name"], payload(volume, facts), self.owner)

    def remove(self) -> None:
        """Delete the pod's own volumes, but not claims or host paths."""
        shutil.rmtree(self.folder, ignore_errors=True)

    def _one(self, volume: JsonObject, facts: PodContext) -> VolumePath:
        place = self.folder / volume["name"]
        if any(source in volume for source in PROJECTIONS):
            files = payload(volume, facts)
            if not write(place, files, self.owner):
                _repair(place, files, self.owner)
            return VolumePath(place, read_only=True)
        if "hostPath" in volume:
            return _host_path(volume["hostPath"], self.forbidden)
        if claim := volume.get("persistentVolumeClaim"):
            found = facts.lookup("PersistentVolumeClaim", claim["claimName"])
            if found is None:
                raise Missing(f'persistentvolumeclaim "{claim["claimName"]}" not found')
            place = claim_folder(self.claims, found)
            if is_terminating(found) and not place.is_dir():
                raise Missing(f'persistentvolumeclaim "{claim["claimName"]}" is being deleted')
            _folder(place, self.owner)
            return VolumePath(place, read_only=bool(claim.get("readOnly")))
        if "emptyDir" in volume or set(volume) == {"name"}:
            _folder(place, self.owner)
            return VolumePath(place)
        source = next(key for key in volume if key != "name")
        raise InputError(f"volume {volume['name']!r}", f"the source {source} is not served on one machine")


@contextmanager
def _volume_errors(volume: JsonObject) -> Iterator[None]:
    """Convert an OSError to an error that names the volume, for the pod's events."""
    try:
        yield
    except OSError as error:
        why = (error.strerror or "the machine refuses it").lower()
        at = f"hostPath {volume['hostPath']['path']}: " if "hostPath" in volume else ""
        raise InputError(f"volume {volume['name']!r}", f"{at}{why}") from error


def claim_folder(claims: Path, claim: JsonObject) -> Path:
    """Return a claim's directory. It includes the UID, so a recreated claim starts empty."""
    meta = claim["metadata"]
    return claims / str(meta["namespace"]) / str(meta["name"]) / str(meta["uid"])


def _folder(place: Path, owner: int | None) -> None:
    if not place.is_dir():
        create_directory(place)
        place.chmod(0o777)
    chown_tree(place, owner)


def _host_path(part: JsonObject, forbidden: Path | None) -> VolumePath:
    """Resolve a hostPath volume. Only the host's permissions restrict it, so it suits trusted pods only."""
    path, kind = Path(os.path.realpath(part["path"])), part.get("type") or ""
    _check_host_path(path, forbidden)
    if kind == "DirectoryOrCreate":
        path.mkdir(parents=True, exist_ok=True)
    if kind == "FileOrCreate" and not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
    with suppress(FileNotFoundError, NotADirectoryError):
        found = path.stat()  # a permission error is raised, not reported as missing
        if kind not in ("Directory", "DirectoryOrCreate") or stat.S_ISDIR(found.st_mode):
            return VolumePath(path, ours=False)
    raise Missing(f"hostPath {path}", f"is not there, or not a {kind or 'path'}")


def _check_host_path(path: Path, forbidden: Path | None) -> None:
    if any(path.is_relative_to(folder) for folder in _KERNELS):
        raise InputError(f"hostPath {path}", "is a kernel directory and cannot be mounted")
    if forbidden is not None and (path.is_relative_to(forbidden) or forbidden.is_relative_to(path)):
        raise InputError(f"hostPath {path}", "overlaps the data directory and cannot be mounted")


def write(place: Path, files: Payload, owner: int | None = None) -> bool:
    """Atomically replace a projected volume's content, and return whether it changed."""
    mark = content_hash({f"{name}:{item.mode:o}": item.data for name, item in files.items()})
    current = place / _DATA
    if current.is_symlink() and os.readlink(current) == f"..{mark}":
        return False
    place.mkdir(parents=True, exist_ok=True)
    old = os.readlink(current) if current.is_symlink() else ""
    fresh = place / f"..{mark}"
    shutil.rmtree(fresh, ignore_errors=True)
    for folder in (place, fresh):
        folder.mkdir(exist_ok=True)
        _restrict(folder, owner)
    for name, item in files.items():
        _write_file(fresh / name, item, owner)
    draft = place / "..data.new"
    draft.unlink(missing_ok=True)
    draft.symlink_to(f"..{mark}")
    draft.rename(current)
    _link(place, {name.partition("/")[0] for name in files})
    if old:
        shutil.rmtree(place / old, ignore_errors=True)
    return True


def _repair(place: Path, files: Payload, owner: int | None) -> None:
    """Restore a projection left by an earlier node. A power cut can empty its files; a copy can lose their owner."""
    current = place / os.readlink(place / _DATA)
    _restrict(place, owner)
    for name, item in files.items():
        for parent in reversed(Path(name).parents):
            (current / parent).mkdir(exist_ok=True)
            _restrict(current / parent, owner)
        path = current / name
        write_if_changed(path, item.data, item.mode, owner=owner)
        if owner is not None:
            os.chown(path, owner, owner)
        path.chmod(item.mode)
    _link(place, {name.partition("/")[0] for name in files})


def _restrict(folder: Path, owner: int | None) -> None:
    """Restrict a directory to the pod's user. Keystone warns about world-readable key directories."""
    if owner is not None:
        os.chown(folder, -1, owner)
    folder.chmod(0o750)


def _write_file(path: Path, item: Content, owner: int | None) -> None:
    if not path.parent.exists():
        path.parent.mkdir(parents=True)
        _restrict(path.parent, owner)
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    with open(descriptor, "wb") as out:
        out.write(item.data)
        if owner is not None:
            os.fchown(out.fileno(), owner, owner)
        os.fchmod(out.fileno(), item.mode)


def _link(place: Path, names: set[str]) -> None:
    """Keep one symlink per top-level name, and remove stale ones."""
    for entry in place.iterdir():
        if entry.is_symlink() and not entry.name.startswith("..") and entry.name not in names:
            entry.unlink()
    for name in names:
        if not (place / name).is_symlink():
            (place / name).symlink_to(f"{_DATA}/{name}")
