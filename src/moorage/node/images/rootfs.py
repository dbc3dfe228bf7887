"""A built image: its root filesystem and process defaults."""

import os
import stat
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path, PurePosixPath

from moorage.node.images.recipe import LoadedRecipe

_SYMLINK_LIMIT = 40


@dataclass(frozen=True, slots=True)
class RootFs:
    """A read-only root filesystem. `borrowed` maps image paths to host paths, such as a `host` image's `/usr`."""

    reference: str
    root: Path
    uid: int
    gid: int
    working_directory: str = "/"
    entrypoint: tuple[str, ...] = ()
    environment: Mapping[str, str] = field(default_factory=dict)
    borrowed: Mapping[str, Path] = field(default_factory=dict)

    def source(self, path: str) -> Path:
        """Map an image path to its host path, without following symlinks."""
        for prefix, folder in self.borrowed.items():
            if path == prefix or path.startswith(prefix + "/"):
                return folder / path[len(prefix) :].lstrip("/")
        return self.root / path.lstrip("/")

    def resolve(self, path: str) -> str:
        """Resolve symlinks within the image. Missing components are kept."""
        todo, done, followed = list(PurePosixPath(path).parts[1:]), "", 0
        while todo:
            part = todo.pop(0)
            if part == "..":
                done = done.rpartition("/")[0]
                continue
            current = self.source(f"{done}/{part}")
            if current.is_symlink() and followed < _SYMLINK_LIMIT:
                followed += 1
                target = PurePosixPath(os.readlink(current))
                todo = [*target.parts[1 if target.is_absolute() else 0 :], *todo]
                done = "" if target.is_absolute() else done
            else:
                done = f"{done}/{part}"
        return done or "/"

    def mode(self, path: str) -> int | None:
        """The `st_mode` of a path of the image, symlinks not followed; None when it is missing."""
        try:
            return self.source(path).lstat().st_mode
        except OSError:
            return None

    def is_folder(self, path: str) -> bool:
        mode = self.mode(path)
        return mode is not None and stat.S_ISDIR(mode)

    def children(self, path: str) -> list[str]:
        """List a directory of the image, sorted."""
        try:
            names = set(os.listdir(self.source(path)))
        except OSError:
            names = set()
        return sorted(names)


def finished(recipe: LoadedRecipe, folder: Path) -> RootFs:
    """Describe the image that was built in `folder`."""
    spec = recipe.file
    user = next((item for item in spec.users if item.name == spec.user), None)
    return RootFs(
        reference=recipe.reference,
        root=folder / "root",
        uid=user.uid if user else 0,
        gid=user.gid if user else 0,
        working_directory=spec.working_directory,
        entrypoint=spec.entrypoint,
        environment=dict(spec.environment),
        borrowed={path: Path(path) for path in ("/usr", "/etc/ld.so.cache")} if spec.kind == "host" else {},
    )
