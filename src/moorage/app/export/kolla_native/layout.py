"""Join the parts of the layout, and add the steps that they share."""

import shlex
from collections.abc import Sequence
from pathlib import Path

from moorage.app.export.model import Cloud, File, Output, Step

from . import domains, horizon, overrides, providers, volumes
from .folder import Folder


def layout(cloud: Cloud, folder: Folder) -> Output:
    """Yield the files, conflicts and steps of the domains, providers and volume backends.

    Each part also runs without backends, so that it notices those that were removed.
    """
    yield from overrides.unread_inputs(cloud.current, folder)

    identity = [*domains.layout(cloud, folder), *providers.layout(cloud, folder)]
    storage = list(volumes.layout(cloud, folder))
    output = [*identity, *storage]

    files = [item for item in output if isinstance(item, File)]
    yield from overrides.unread_inventory(files, cloud.current, folder)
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


def _reconfigure_command(folder: Folder, tags: Sequence[str]) -> str:
    words = ["kolla-ansible", "reconfigure", "-i", "INVENTORY", "--tags", ",".join(tags)]
    if folder.path.resolve() != Path("/etc/kolla").resolve():
        words += ["--configdir", str(folder.path.absolute())]

    return shlex.join(words)


def _has_files(output: Sequence[object]) -> bool:
    return any(isinstance(item, File) for item in output)


def _comes_last(item: object) -> bool:
    return isinstance(item, Step) and item.after_deployment
