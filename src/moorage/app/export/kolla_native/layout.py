"""Join the parts of the layout, and add the steps that they share."""

from __future__ import annotations

from moorage.app.export.model import Cloud, File, Output, Step

from . import domains, volumes
from .folder import Folder


def layout(cloud: Cloud, folder: Folder) -> Output:
    """Each part also runs without backends, so that it notices those that were removed."""
    identity = list(domains.layout(cloud, folder))
    storage = list(volumes.layout(cloud, folder))
    output = [*identity, *storage]

    yield from folder.place(item for item in output if isinstance(item, File))
    yield from (item for item in output if not isinstance(item, File) and not _comes_last(item))

    tags = [*(["keystone"] if identity else []), *(["cinder", "nova"] if storage else [])]
    yield Step(f"Run `kolla-ansible reconfigure -i INVENTORY --tags {','.join(tags)}`.")
    yield from filter(_comes_last, output)


def _comes_last(item: object) -> bool:
    return isinstance(item, Step) and item.after_deployment
