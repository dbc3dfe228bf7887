"""Read YAML and JSON manifests from files, directories and standard input. Problems raise InputError."""

import os
import re
import stat
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.core.yamltext import Unreadable, decode, load_all
from moorage.process.files import LARGE_FILE, FileTooLarge, read_failure, read_limited
from moorage.runtime.manifests import gitops, team_files
from moorage.runtime.manifests.definitions import Manifest as Manifest
from moorage.runtime.manifests.definitions import Override, combine
from moorage.runtime.manifests.folders import files_in
from moorage.runtime.manifests.notes import Blocked, Hidden, Unread
from moorage.runtime.manifests.notes import Note as Note

_RESOURCE_KEY = re.compile(r"\b(apiVersion|kind|metadata)\b", re.IGNORECASE)


class Input(NamedTuple):
    """One definition of each object, the input that was left out, and the definitions that a later path replaced."""

    manifests: list[Manifest]
    notes: list[Note]
    overrides: list[Override]


def load(paths: Iterable[str], default_namespace: Callable[[], str] | None = None) -> Input:
    """Read the resources. Hidden files, other files of a GitOps folder, and encrypted documents are left out.

    So is a team's file that breaks a rule. The caller must fail for its `Blocked` note.
    """
    paths = list(paths)
    notes: list[Note] = []
    manifests, overrides = combine([list(read_path(path, notes)) for path in paths], default_namespace)

    # A folder that one path leaves out may be another of the paths, and so may a hidden file.
    named = {os.path.realpath(path) for path in paths}
    notes = [note for note in notes if not (_is_read_if_named(note) and os.path.realpath(note.file) in named)]
    return Input(manifests, notes, overrides)


def _is_read_if_named(note: Note) -> bool:
    return isinstance(note, Hidden) or os.path.isdir(note.file)


def read(paths: Iterable[str], notes: list[Note] | None = None) -> list[Manifest]:
    """Like `load`, for a caller that has no overrides to report."""
    found = load(paths)
    if notes is not None:
        notes += found.notes
    return found.manifests


def readable_in(path: Path) -> Iterator[Manifest]:
    """Yield every definition in a file or folder, and ignore the files that cannot be read."""
    with suppress(InputError):
        files = files_in(path, []) if os.path.isdir(path) else [path]
        fragments = gitops.kustomize_fragments(files)
        for file in files:
            with suppress(InputError):
                yield from _read_file(file, fragments, [], folder=path)


def text_of(path: str) -> str:
    """Read a text file, or standard input for `-`."""
    try:
        return decode(read_limited(sys.stdin.buffer, LARGE_FILE) if path == "-" else _content(Path(path)))
    except UnicodeDecodeError as error:
        raise InputError(path, f"not UTF-8 text at byte {error.start}", "Save the file as UTF-8") from error
    except FileTooLarge as error:
        raise InputError(path, read_failure(error), "Check that it is the right file") from error
    except OSError as error:
        reason = error.strerror or "cannot be read"
        raise InputError(path, reason.lower(), "Check the path and its permissions") from error


def parsed(text: str, file: str) -> list[Manifest]:
    """Parse manifests from text. `file` names it in errors."""
    return combine([list(_manifests(_documents(text, file), file, []))]).manifests


def read_path(path: str, notes: list[Note]) -> Iterator[Manifest]:
    """Yield every definition under one path, including repeated ones."""
    where = Path(path)
    folder = where if path != "-" and where.is_dir() else None
    files = files_in(folder, notes) if folder else [where]
    if not files:
        fix = "Name a file or another folder. Hidden files are skipped"
        raise InputError(path, "the folder contains no *.yaml, *.yml or *.json", fix)

    fragments = gitops.kustomize_fragments(files)
    found: list[Manifest] = []
    teams: list[Manifest] = []
    for file in files:
        is_tool_file = file.name in gitops.KUSTOMIZATIONS or (fragments and file.resolve() in fragments)
        if is_tool_file or not team_files.team_path(str(file), [path]):
            found += _read_file(file, fragments, notes, folder=folder)
        else:
            teams += _read_team_file(file, notes)

    blocked = list(team_files.copies(teams, found))
    notes += blocked
    yield from found
    yield from (item for item in teams if all(item.file != note.file for note in blocked))


def documents_in(file: str) -> list[object]:
    return _documents(text_of(file), file)


def _read_team_file(file: Path, notes: list[Note]) -> Iterator[Manifest]:
    name = str(file)
    try:
        documents = documents_in(name)
        why = team_files.violation(documents)
    except InputError as error:
        position = error.what.removeprefix(name).removeprefix(":")
        why = f"at {position}: {error.why}" if position else error.why

    if why:
        notes.append(Blocked(name, why))
    else:
        yield from _manifests(documents, name, notes)


def _read_file(file: Path, fragments: set[Path], notes: list[Note], *, folder: Path | None) -> Iterator[Manifest]:
    name = str(file)
    text = text_of(name)
    why = gitops.tool_file(file, text, fragments)
    if not why and folder and not _RESOURCE_KEY.search(text):
        why = gitops.NO_RESOURCE

    documents = [] if why else _documents(text, name)
    if not why and (folder or gitops.is_values(file)) and not any(map(gitops.resembles_resource, documents)):
        why = gitops.NO_RESOURCE

    if not why:
        yield from _manifests(documents, name, notes)
    elif file.resolve() not in fragments and gitops.may_declare_resources(file, text, folder):
        notes.append(Unread(name, f"skipped: {why}"))
    else:
        notes.append(Note(name, f"skipped: {why}"))


def _content(file: Path) -> bytes:
    facts = file.stat()
    inherited_pipe = stat.S_ISFIFO(facts.st_mode) and str(file).startswith(("/dev/fd/", "/dev/stdin", "/proc/self/fd/"))
    if not stat.S_ISREG(facts.st_mode) and not inherited_pipe:
        raise InputError(str(file), "is not a regular file", "Name a file, a folder, or - for standard input")
    return read_limited(file, LARGE_FILE)


def _documents(text: str, file: str) -> list[object]:
    try:
        return [document for document in load_all(text) if document is not None]
    except Unreadable as error:
        place = f"{file}:{error.line}:{error.column}" if error.line else file
        raise InputError(place, error.why, "Correct the file at that position") from error


def _manifests(documents: Iterable[object], file: str, notes: list[Note]) -> Iterator[Manifest]:
    for number, document in enumerate(documents, 1):
        for item in _unfold(document, f"{file}: document {number}"):
            manifest = Manifest(file, number, item)
            if gitops.is_encrypted(item):
                what = "it" if gitops.is_ciphertext(manifest.kind) else f"{manifest.kind} {manifest.key}"
                why = f"{what} is encrypted with SOPS and is left out; to include it, pass the output of `sops decrypt`"
                note = Note if manifest.kind in ("Secret", "ConfigMap") else Unread
                notes.append(note(file, f"document {number}: {why}"))
            else:
                yield manifest


def _unfold(document: object, place: str) -> Iterator[JsonObject]:
    if not isinstance(document, dict):
        raise InputError(place, "is not an object", "A manifest starts with apiVersion and kind")
    if not all(isinstance(document.get(name), str) and document[name] for name in ("apiVersion", "kind")):
        raise InputError(place, "apiVersion or kind is missing", "Set both as text")
    if document["kind"].endswith("List") and isinstance(document.get("items", ""), list | None):
        # The API server omits the type of each item in a typed list, such as a SecretList.
        implied = {"apiVersion": document["apiVersion"], "kind": document["kind"].removesuffix("List")}
        for position, item in enumerate(document["items"] or ()):
            untyped = isinstance(item, dict) and not implied.keys() & item.keys()
            yield from _unfold(implied | item if untyped else item, f"{place}: items[{position}]")
        return
    if not isinstance(document.get("metadata", {}), dict):
        raise InputError(place, "metadata is not an object", "Write metadata with at least a name")
    yield document
