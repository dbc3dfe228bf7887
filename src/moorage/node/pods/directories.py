"""Create and chown paths inside volumes without following symlinks that a pod may have planted.

This guards against the subPath races of CVE-2017-1002101 and CVE-2021-25741.
"""

import os
import shutil
from pathlib import Path

_FOLDER = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC


def create_below(root: Path, relative: Path, owner: int | None, *, is_file: bool = False, mode: int = 0o755) -> None:
    """Create the missing parts of `root/relative`, owned by `owner` if given.

    Raises OSError if a parent is a symlink or a file.
    """
    directory_fd = os.open(root, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        *parents, last = relative.parts
        for name in parents if is_file else [*parents, last]:
            there = _folder(name, directory_fd, owner, mode)
            os.close(directory_fd)
            directory_fd = there
        if is_file:
            _file(last, directory_fd, owner)
    finally:
        os.close(directory_fd)


def _folder(name: str, parent: int, owner: int | None, mode: int) -> int:
    try:
        return os.open(name, _FOLDER, dir_fd=parent)
    except FileNotFoundError:
        os.mkdir(name, mode, dir_fd=parent)
    created = os.open(name, _FOLDER, dir_fd=parent)
    os.fchmod(created, mode)
    if owner is not None:
        os.fchown(created, owner, owner)
    return created


def _file(name: str, parent: int, owner: int | None) -> None:
    try:
        created = os.open(name, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o644, dir_fd=parent)
    except FileExistsError:
        return
    if owner is not None:
        os.fchown(created, owner, owner)
    os.close(created)


def remove(folder: Path, root: Path) -> None:
    """Delete a directory, and its empty parents below `root`."""
    shutil.rmtree(folder, ignore_errors=True)
    for above in folder.parents:
        if above == root:
            return
        try:
            above.rmdir()
        except OSError:
            return


def chown_tree(root: Path, owner: int | None) -> None:
    """Chown a tree without following symlinks, unless `owner` already owns its root."""
    if owner is None or root.lstat().st_uid == owner:
        return
    for _, folders, files, directory_fd in os.fwalk(root):
        for name in [*folders, *files]:
            os.chown(name, owner, owner, dir_fd=directory_fd, follow_symlinks=False)
    os.chown(root, owner, owner, follow_symlinks=False)
