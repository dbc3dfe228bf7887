"""Keep a team's file to its own KeystoneProject.

Admission limits what that resource can do. Only `lint --old` sees the files, so only it can refuse another resource
that a team adds to its file.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path

from moorage.runtime.manifests.files import Manifest

_KIND = "KeystoneProject"


def intruders(
    given: Sequence[Manifest], paths: Sequence[str], stored: Sequence[Manifest], old_paths: Sequence[str]
) -> Iterator[tuple[Manifest, str]]:
    """Yield each new resource of a file that had only a KeystoneProject, with the reason to refuse it."""
    old_files = defaultdict(list)
    for item in stored:
        old_files[_relative(item.file, old_paths)].append(item)
    owners = {file: items[0].key for file, items in old_files.items() if [item.kind for item in items] == [_KIND]}

    for item in given if owners else ():
        owner = owners.get(_relative(item.file, paths))
        if owner is not None and (item.kind, item.key) != (_KIND, owner):
            yield item, f"this is a team's file, which may hold only {_KIND} {owner}; use another file"


def _relative(file: str, roots: Sequence[str]) -> Path:
    """Name a file in the same way in the old and the new manifests."""
    path = Path(file)
    folder = next((root for root in map(Path, roots) if root in path.parents), path.parent)
    return path.relative_to(folder)
