"""Read YAML and JSON manifests from files, directories and standard input. Problems raise InputError."""

from __future__ import annotations

import re
import stat
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key
from moorage.core.yamltext import Unreadable, decode, load_all
from moorage.files import LARGE_FILE, FileTooLarge, read_failure, read_limited
from moorage.runtime.manifests import gitops

_SUFFIXES = (".yaml", ".yml", ".json")
_RESOURCE_KEY = re.compile(r"\b(apiVersion|kind|metadata)\b", re.IGNORECASE)


class Manifest(NamedTuple):
    """An object with its file and its document number, which counts from 1."""

    file: str
    document: int
    object: JsonObject

    @property
    def kind(self) -> str:
        return str(self.object["kind"])

    @property
    def key(self) -> Key:
        meta = self.object.get("metadata") or {}
        return Key(str(meta.get("namespace") or "default"), str(meta.get("name") or ""))


class Note(NamedTuple):
    """Says why a file or document was left out."""

    file: str
    message: str

    def __str__(self) -> str:
        return f"{self.file}: note: {self.message}"


def read(paths: Iterable[str], notes: list[Note] | None = None) -> list[Manifest]:
    """Read the resources.

    Other files of a GitOps folder, and encrypted documents, are left out and added to `notes`.
    """
    notes = [] if notes is None else notes
    return [manifest for path in paths for manifest in _read_path(path, notes)]


def text_of(path: str) -> str:
    """Read a text file, or standard input for `-`."""
    try:
        return decode(read_limited(sys.stdin.buffer, LARGE_FILE) if path == "-" else _content(Path(path)))
    except UnicodeDecodeError as error:
        raise InputError(path, f"not UTF-8 text at byte {error.start}", "Save the file as UTF-8") from error
    except FileTooLarge as error:
        raise InputError(path, read_failure(error), "Split it, or check that it is the right file") from error
    except OSError as error:
        reason = error.strerror or "cannot be read"
        raise InputError(path, reason.lower(), "Check the path and its permissions") from error


def parsed(text: str, file: str) -> list[Manifest]:
    """Parse manifests from text. `file` names it in errors."""
    return list(_manifests(_documents(text, file), file, []))


def _read_path(path: str, notes: list[Note]) -> Iterator[Manifest]:
    where = Path(path)
    in_folder = path != "-" and where.is_dir()
    files = _files(where) if in_folder else [where]
    if not files:
        raise InputError(path, "the folder contains no *.yaml, *.yml or *.json", "Name a file or another folder")

    fragments = gitops.kustomize_fragments(files)
    for file in files:
        name = str(file)
        text = text_of(name)
        why = gitops.tool_file(file, text, fragments)
        if not why and in_folder and not _RESOURCE_KEY.search(text):
            why = gitops.NO_RESOURCE

        documents = [] if why else _documents(text, name)
        if not why and (in_folder or gitops.is_values(file)) and not any(map(gitops.resembles_resource, documents)):
            why = gitops.NO_RESOURCE

        if why:
            notes.append(Note(name, f"skipped: {why}"))
        else:
            yield from _manifests(documents, name, notes)


def _files(folder: Path) -> list[Path]:
    try:
        return sorted(file for file in folder.rglob("*") if file.suffix.lower() in _SUFFIXES and file.is_file())
    except OSError as error:
        reason = (error.strerror or "cannot be read").lower()
        raise InputError(str(error.filename or folder), reason, f"Name files or folders below {folder}") from error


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
        raise InputError(place, error.why, "Correct the syntax at that position") from error


def _manifests(documents: Iterable[object], file: str, notes: list[Note]) -> Iterator[Manifest]:
    for number, document in enumerate(documents, 1):
        for item in _unfold(document, f"{file}: document {number}"):
            manifest = Manifest(file, number, item)
            if gitops.is_encrypted(item):
                what = "it" if gitops.is_ciphertext(manifest.kind) else f"{manifest.kind} {manifest.key}"
                why = f"{what} is encrypted with SOPS and is left out; to include it, pass the output of `sops decrypt`"
                notes.append(Note(file, f"document {number}: {why}"))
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
