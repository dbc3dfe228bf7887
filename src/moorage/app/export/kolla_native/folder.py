"""Tell an export's own files from the operator's, in a folder that they share."""

import os
import shlex
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from hashlib import sha256
from pathlib import Path, PurePath
from typing import Final

from moorage.app.export.current.deployment import Deployment
from moorage.app.export.model import Conflict, File, Step
from moorage.app.export.reasons import Reason
from moorage.app.offline.output_folder import recorded_digests

RECORD: Final = "moorage/.exported"
_PROPOSED: Final = "moorage/proposed"


@dataclass(frozen=True, slots=True)
class Folder:
    """kolla-ansible's configuration folder. `own` has the unedited files of the last export, by relative path."""

    path: Path
    own: dict[str, bytes] = field(repr=False)

    @classmethod
    def read(cls, path: Path) -> Folder:
        """Read the recorded files of the last export that are still unchanged.

        A proposed file counts once the operator has moved it into place.
        """
        own = {}
        for recorded, digest in recorded_digests(path / RECORD).items():
            name = recorded.removeprefix(f"{_PROPOSED}/")
            content = _content(path / name)
            if content is not None and sha256(content).hexdigest() == digest:
                own[name] = content

        return cls(path, own)

    def own_files(self, pattern: str) -> dict[str, bytes]:
        return {name: content for name, content in self.own.items() if PurePath(name).match(pattern)}

    def is_operators(self, name: str) -> bool:
        return os.path.lexists(self.path / name) and name not in self.own

    def ignored_config(self, current: Deployment, reason: Reason) -> Iterator[Conflict]:
        custom = current.setting("node_custom_config")
        if os.path.realpath(custom.text()) != os.path.realpath(self.path / "config"):
            why = f"kolla-ansible would ignore the files in {self.path}/config; replace that with a link to this folder"
            yield Conflict(reason, custom.place, why)

    def place(self, files: Iterable[File]) -> Iterator[File | Step]:
        """Yield each file under the name to write. One that would replace the operator's is only proposed."""
        for file in files:
            target = self.path / file.name
            if not self.is_operators(file.name) or _content(target) == file.content:
                yield replace(file, in_place=True)
                continue

            proposed = f"{_PROPOSED}/{file.name}"
            command = shlex.join(["mv", str(self.path / proposed), str(target)])
            yield replace(file, name=proposed, instruction="Not in effect: see the steps.", in_place=True)
            yield Step(
                f"Moorage does not overwrite your {target}. Compare and back it up, then hand it over: `{command}`."
            )


def _content(path: Path) -> bytes | None:
    try:
        return path.read_bytes() if path.is_file() and not path.is_symlink() else None
    except OSError:
        return None
