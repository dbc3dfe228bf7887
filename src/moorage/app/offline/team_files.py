"""Apply the rule for teams' files to an edit. Any file that had only a KeystoneProject counts, in whichever folder."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path

from moorage.runtime.manifests.files import Manifest, Note, documents_in
from moorage.runtime.manifests.notes import Blocked
from moorage.runtime.manifests.team_files import KIND, owners_annotations, redirection, team_path, violation


def edited_team_files(
    given: Sequence[Manifest], paths: Sequence[str], stored: Sequence[Manifest], old_paths: Sequence[str]
) -> Iterator[Note]:
    """Find each such file by its path, and by the project that it holds."""
    old_files = defaultdict(list)
    for item in stored:
        old_files[_relative(item.file, old_paths)].append(item)

    owners = {path: items[0] for path, items in old_files.items() if [item.kind for item in items] == [KIND]}
    earlier = {item.key: path for path, item in owners.items()}
    projects = {item.key: item for item in given if item.kind == KIND}
    if any(item.file == "-" for key, item in projects.items() if key in earlier):
        yield Note("-", "the teams' files were not checked, because standard input has no files")

    for path, owner in owners.items():
        files = {file for root in map(Path, paths) if (file := _at(root, path, paths))}
        files |= {projects[owner.key].file} - {"-"} if owner.key in projects else set()

        for file in sorted(files):
            held = [item for item in projects.values() if item.file == file]
            reasons = [redirection(item.key, _relative(file, paths), earlier) for item in held[:1]]
            if not team_path(file, paths):  # the reader has checked the others
                why = violation(documents_in(file))
                reasons.append("" if why in owners_annotations(owner.object) else why)
            if why := next(filter(None, reasons), ""):
                yield Blocked(file, why)


def _at(root: Path, path: str, roots: Sequence[str]) -> str:
    file = root / path if root.is_dir() else root
    return str(file) if file.is_file() and _relative(str(file), roots) == path else ""


def _relative(file: str, roots: Sequence[str]) -> str:
    """Name a file in the same way in the old and the new manifests."""
    path = Path(file)
    folder = next((root for root in map(Path, roots) if root in path.parents), path.parent)
    return str(path.relative_to(folder))
