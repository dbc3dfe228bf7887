"""Recognize the files that Ansible reads in an inventory's group_vars and host_vars, and their precedence."""

import os
import re
from pathlib import Path, PurePath
from typing import Final

_FOLDERS: Final = ("group_vars", "host_vars")
_SUFFIXES: Final = ("", ".yml", ".yaml", ".json")
"""Ansible reads only the first of these that exists for a group or host."""
_NO_HOST: Final = re.compile(r"README.*|.*\.(bak|old|orig|rej|sample|j2|md|rst|txt)|.*\.(ya?ml|json)\..*")
"""Any other name may be that of a host, such as node1.example.org."""


def has_variables(folder: Path) -> bool:
    return any(os.path.isdir(folder / name) for name in _FOLDERS)


def is_variables(path: PurePath) -> bool:
    entry = _entry_of(path)
    if entry is None or _NO_HOST.fullmatch(entry.name):
        return False
    if entry.parent.name == "group_vars" and entry.suffix not in _SUFFIXES:
        return False

    inside = Path(path).absolute().relative_to(entry)
    if any(part.startswith(".") or part.endswith("~") for part in (entry.name, *inside.parts)):
        return False
    if inside.suffix not in _SUFFIXES or any(folder.suffix for folder in inside.parents):
        return False

    preferred = _SUFFIXES[: _SUFFIXES.index(entry.suffix)] if entry.suffix in _SUFFIXES else ()
    return not any(os.path.exists(entry.with_name(entry.stem + suffix)) for suffix in preferred)


def precedence(path: PurePath) -> tuple[int, tuple[str, ...]]:
    """Sort the group `all` before other groups, those before hosts, and files outside the inventory last."""
    entry = _entry_of(path)
    if entry is None:
        return 3, ()
    if entry.parent.name == "host_vars":
        return 2, path.parts
    return (0 if entry.stem == "all" else 1), path.parts


def folder_of(path: PurePath) -> Path | None:
    entry = _entry_of(path)
    return entry.parents[1] if entry else None


def _entry_of(path: PurePath) -> Path | None:
    """Return the file or folder that is named after the group or host."""
    absolute = Path(path).absolute()
    return next((item for item in (absolute, *absolute.parents) if item.parent.name in _FOLDERS), None)
