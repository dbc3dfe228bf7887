"""Write generated manifests without replacing any file."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path

from moorage.core.errors import InputError


def create_files(out: Path, files: Mapping[str, str]) -> list[Path]:
    """Create the files with mode 0600, since they may contain passwords. If one exists, write none."""
    paths = {out / name: text for name, text in files.items()}
    for path in paths:
        if os.path.lexists(path):
            raise InputError(str(path), "already exists", "Remove it, or name another folder with --out")
    try:
        out.mkdir(parents=True, exist_ok=True)
        for path, text in paths.items():
            with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w", encoding="utf-8") as file:
                file.write(text)
    except OSError as error:
        where = str(error.filename or out)
        raise InputError(where, f"cannot be written: {error.strerror}", "Name another folder with --out") from error
    return [*paths]
