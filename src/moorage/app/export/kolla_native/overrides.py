"""Report the settings that globals.d could override, because the export could not read them."""

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path, PurePath
from typing import Final

from moorage.app.export.current import files, inventory
from moorage.app.export.current.deployment import Deployment, Source
from moorage.app.export.model import Conflict, File, Output, Step
from moorage.app.export.reasons import Reason
from moorage.core.errors import InputError

from .folder import Folder

_HOSTS_SUFFIXES: Final = ("", ".ini", ".yml", ".yaml")
_GROUP: Final = re.compile(r"(?m)^(\[[\w:-]+\]|[ \t]+(hosts|children|vars):)")


def unread_inputs(current: Deployment, folder: Folder) -> Iterator[Conflict]:
    """Yield a conflict for each input that could not be read. Raise InputError if that is globals.yml.

    passwords.yml is exempt, because unknown passwords stay templates. Any other unknown setting could be overridden.
    """
    if current.kolla is None or not current.kolla.has_globals:
        why = "not checked: it is encrypted or unreadable, and the export could override its settings"
        raise InputError(str(folder.path / "globals.yml"), why, "Decrypt it for the time of the export")

    for place, message in sorted(current.unread):
        if place != str(folder.path / "passwords.yml"):
            yield Conflict(Reason.NOT_CHECKED, place, f"{message}, and the export could override them")


def unread_inventory(exported: Sequence[File], current: Deployment, folder: Folder) -> Output:
    """Report the exported variables that a hosts file sets, or that an unread inventory may set.

    A variable that the operator sets in another file is left out, because that file overrides a hosts file too.
    """
    definitions = current.kolla.definitions if current.kolla else {}
    names = [
        name
        for file in exported
        for name in file.variables
        if not name.startswith("moorage_")
        and all(PurePath(value.file).match(file.name) for value in definitions.get(name, ()))
    ]
    if not names:
        return

    inventories = {found for source in current.sources if (found := inventory.folder_of(source.path))}
    root = folder.path.absolute()
    hosts_files = list(_hosts_files({root, *root.glob("inventor*"), *inventories}, current))
    if not inventories and not hosts_files:
        yield Step(
            f"Your inventory was not read, and globals.d overrides it. If it sets {', '.join(names)}, move that"
            " variable to globals.yml or add --current INVENTORY_FOLDER, and export again before you deploy."
        )

    for source in hosts_files:
        yield from _assignments(source, names)


def _hosts_files(folders: Iterable[Path], current: Deployment) -> Iterator[Source]:
    """Yield the hosts files in these folders that have not been read yet.

    A hosts file can have any name, so it is recognized by its groups.
    """
    known = {source.path for source in current.sources}
    for path in sorted(path for folder in folders for path in folder.glob("*")):
        if path.suffix in _HOSTS_SUFFIXES and path not in known and os.path.isfile(path):
            with suppress(InputError):
                if _GROUP.search((source := files.read(path)).text):
                    yield source


def _assignments(source: Source, names: Sequence[str]) -> Iterator[Conflict]:
    assignment = re.compile(rf"[^#;]*\b({'|'.join(names)})\s*[=:]")
    for number, line in enumerate(source.text.splitlines(), 1):
        if found := assignment.match(line):
            why = f"not checked: the export would override {found[1]}; move it to group_vars or globals.yml"
            yield Conflict(Reason.NOT_CHECKED, f"{source.label}:{number}", why)
