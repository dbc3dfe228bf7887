"""Keep a team's file to its own KeystoneProject.

Admission limits what that resource can do. Only `lint --old` sees the files, so only it can refuse what a team
could do through the rest of its file.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path

from moorage.core.meta import value_at
from moorage.core.pause import is_paused
from moorage.runtime.manifests.files import Manifest
from moorage.runtime.manifests.offline import Finding

_KIND = "KeystoneProject"


def team_file_errors(
    given: Sequence[Manifest], paths: Sequence[str], stored: Sequence[Manifest], old_paths: Sequence[str]
) -> Iterator[Finding]:
    """Check each file that had only a KeystoneProject."""
    old_files = _by_file(stored, old_paths)
    owners = {file: items[0] for file, items in old_files.items() if [item.kind for item in items] == [_KIND]}
    if not owners:
        return

    new_files = _by_file(given, paths)
    projects = {item.key: item for item in given if item.kind == _KIND}

    for file, owner in owners.items():
        if file in new_files:
            yield from _intruders(owner, new_files[file])
        else:
            yield from _emptied(owner, file, paths)

        if (item := projects.get(owner.key)) and _is_paused(item) and not _is_paused(owner):
            why = "a team's file cannot pause its project, because a removal would then revoke nothing"
            yield _error(item, "metadata.annotations", f"metadata.annotations: {why}; remove the annotation")


def _intruders(owner: Manifest, items: Sequence[Manifest]) -> Iterator[Finding]:
    others = [item for item in items if (item.kind, item.key) != (_KIND, owner.key)]
    is_renamed = len(others) == len(items)

    for item in others:
        hint = (
            ". To rename its project, keep metadata.name and set spec.name" if is_renamed and item.kind == _KIND else ""
        )
        yield _error(
            item, "", f"this is a team's file, which may hold only {_KIND} {owner.key}; use another file{hint}"
        )


def _emptied(owner: Manifest, file: Path, roots: Sequence[str]) -> Iterator[Finding]:
    """Refuse a file that stays without its resource, because the next change could put anything into it."""
    for root in map(Path, roots):
        path = root / file if root.is_dir() else root
        if path.is_file() and _relative(str(path), roots) == file:
            why = (
                "this is a team's file, and its resource is missing; restore it, or delete the file to remove the team"
            )
            yield _error(owner._replace(file=str(path), document=1), "", why)


def _is_paused(item: Manifest) -> bool:
    return isinstance(value_at(item.object, "metadata", "annotations"), dict) and is_paused(item.object)


def _error(item: Manifest, path: str, why: str) -> Finding:
    return Finding.at(item, "error", path, "TeamFile", why)


def _by_file(manifests: Sequence[Manifest], roots: Sequence[str]) -> dict[Path, list[Manifest]]:
    files = defaultdict(list)
    for item in manifests:
        files[_relative(item.file, roots)].append(item)
    return files


def _relative(file: str, roots: Sequence[str]) -> Path:
    """Name a file in the same way in the old and the new manifests."""
    path = Path(file)
    folder = next((root for root in map(Path, roots) if root in path.parents), path.parent)
    return path.relative_to(folder)
