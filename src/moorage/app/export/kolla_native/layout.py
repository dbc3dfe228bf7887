"""Join the parts of the layout, and add the steps that they share."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path

from moorage.app.export.current import inventory
from moorage.app.export.current.deployment import Deployment
from moorage.app.export.model import Cloud, Conflict, File, Output, Step
from moorage.app.export.reasons import Reason
from moorage.core.errors import InputError

from . import domains, horizon, providers, volumes
from .folder import Folder


def layout(cloud: Cloud, folder: Folder) -> Output:
    """Each part also runs without backends, so that it notices those that were removed."""
    yield from _unread_inputs(cloud.current, folder)

    identity = [*domains.layout(cloud, folder), *providers.layout(cloud, folder)]
    storage = list(volumes.layout(cloud, folder))
    output = [*identity, *storage]

    files = [item for item in output if isinstance(item, File)]
    yield from _unread_inventory(files, cloud.current)
    yield from folder.place(files)
    yield from (item for item in output if not isinstance(item, File) and not _comes_last(item))

    tags = []
    if _has_files(identity):
        tags.append("keystone")
    if _has_files(identity) and cloud.current.setting("enable_horizon").is_true():
        tags.append("horizon")
        yield from horizon.steps(cloud)
    if storage:
        tags += ["cinder", "nova"]

    if tags:
        yield Step(f"Run `{_reconfigure_command(folder, tags)}`.")
    if "keystone" in tags:
        yield Step("Run `moorage apply`, which checks the result and assigns the roles.")
    yield from filter(_comes_last, output)


def _unread_inputs(current: Deployment, folder: Folder) -> Iterator[Conflict]:
    """Unknown passwords stay templates. Any other unknown setting could be overridden."""
    if current.kolla is None or not current.kolla.has_globals:
        why = "not checked: it is encrypted or unreadable, and the export could override its settings"
        raise InputError(str(folder.path / "globals.yml"), why, "Decrypt it for the time of the export")

    for place, message in sorted(current.unread):
        if place != str(folder.path / "passwords.yml"):
            yield Conflict(Reason.NOT_CHECKED, place, f"{message}, and the export could override them")


def _unread_inventory(files: Sequence[File], current: Deployment) -> Iterator[Step]:
    """A variable that another file of the folder already sets overrides the inventory with or without the export."""
    if any(inventory.is_variables(source.path) for source in current.sources):
        return

    names = (name for file in files for name in file.variables if not name.startswith("moorage_"))
    if new := ", ".join(name for name in names if not current.variable(name).is_set):
        yield Step(
            f"Your inventory was not read, and globals.d overrides it. If it sets {new}, export again with"
            " --current INVENTORY_FOLDER before you deploy."
        )


def _reconfigure_command(folder: Folder, tags: Sequence[str]) -> str:
    words = ["kolla-ansible", "reconfigure", "-i", "INVENTORY", "--tags", ",".join(tags)]
    if folder.path.resolve() != Path("/etc/kolla").resolve():
        words += ["--configdir", str(folder.path.absolute())]

    return shlex.join(words)


def _has_files(output: Sequence[object]) -> bool:
    return any(isinstance(item, File) for item in output)


def _comes_last(item: object) -> bool:
    return isinstance(item, Step) and item.after_deployment
