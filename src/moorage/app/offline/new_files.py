"""Write generated manifests without replacing any file or definition."""

import os
from collections.abc import Mapping, Sequence
from pathlib import Path

from moorage.core.errors import InputError
from moorage.runtime.manifests.definitions import Manifest, keep_last
from moorage.runtime.manifests.files import parsed, readable_in


def create_files(out: Path, files: Mapping[str, str]) -> list[Path]:
    """Create the files with mode 0600, since they may contain passwords. If one exists, write none."""
    paths = {out / name: text for name, text in files.items()}
    for path in paths:
        if os.path.lexists(path):
            raise InputError(str(path), "already exists", "Remove it, or name another folder with --out")

    existing = list(readable_in(out))
    paths = {path: _without_conflicts(path, text, existing) for path, text in paths.items()}

    write_new(paths, out)
    return [*paths]


def write_new(texts: Mapping[Path, str], out: Path) -> None:
    try:
        out.mkdir(parents=True, exist_ok=True)
        for path, text in texts.items():
            path.parent.mkdir(parents=True, exist_ok=True)
            with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w", encoding="utf-8") as file:
                file.write(text)
    except OSError as error:
        where = str(error.filename or out)
        raise InputError(where, f"cannot be written: {error.strerror}", "Name another folder with --out") from error


def _without_conflicts(path: Path, text: str, existing: Sequence[Manifest]) -> str:
    """Return the text without a leading Namespace that the folder defines differently.

    Raise InputError if any other object conflicts.
    """
    for conflict in keep_last([*existing, *parsed(text, str(path))]).overrides:
        new = conflict.later
        if new.file != str(path):
            continue

        if new.kind != "Namespace" or new.document != 1:
            fix = "Remove that definition, choose another --name, or name another folder with --out"
            raise InputError(conflict.label, f"is already defined in {conflict.earlier.place}", fix)
        text = text.partition("\n---\n")[2]

    return text
