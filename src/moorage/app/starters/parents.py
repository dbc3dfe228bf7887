"""Find the service that a new backend should refer to."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from moorage.core import names
from moorage.core.errors import InputError
from moorage.runtime import manifests


class Parent(NamedTuple):
    kind: str
    name: str
    namespace: str = ""


def find_parent(folder: Path | None, kinds: Sequence[str], namespace: str | None) -> Parent:
    """Return the folder's only resource of these kinds, or else the one of the first kind's starter."""
    found = {
        item
        for item in (_resources(folder) if folder else ())
        if item.kind in kinds and namespace in (None, item.namespace)
    }
    return found.pop() if len(found) == 1 else Parent(kinds[0], kinds[0].lower())


def _resources(folder: Path) -> Iterator[Parent]:
    for file in (*folder.glob("*.y*ml"), *folder.glob("*.json")):
        with suppress(InputError):  # a draft must not block a new file
            for manifest in manifests.read([str(file)]):
                if not names.dns1123_subdomain(manifest.key.name):
                    yield Parent(manifest.kind, manifest.key.name, manifest.key.namespace)
