"""The files and variables of Cinder backends."""

from __future__ import annotations

from moorage.app.export import kolla_cinder
from moorage.app.export.model import Cloud, Output

from .folder import Folder


def layout(cloud: Cloud, _folder: Folder) -> Output:
    if cloud.volumes:
        yield from kolla_cinder.layout(cloud.volumes, cloud.current)
