"""Keep fetched discovery documents beside the manifests, so that an export needs no network."""

from collections.abc import Iterable
from pathlib import Path
from typing import Final
from urllib.parse import quote, unquote

from moorage.core.errors import InputError
from moorage.process.files import LARGE_FILE, read_failure, read_limited, write_if_changed

_FOLDER: Final = ".discovery"
_SUFFIX: Final = ".txt"
"""`kubectl apply --recursive` would read a .json file, even in a hidden folder."""


def save_document(folder: Path, url: str, content: bytes) -> str:
    """Return a warning, or ""."""
    path = folder / _FOLDER / (quote(url, safe="") + _SUFFIX)
    try:
        path.parent.mkdir(exist_ok=True)
        write_if_changed(path, content)
    except OSError as error:
        return f"{path}: cannot be written: {error.strerror}. Give the export --document {url}=FILE"
    return ""


def saved_documents(manifests: Iterable[str]) -> dict[str, bytes]:
    """Return the documents of these files and folders by URL. Of several copies, the newest wins."""
    pattern = f"{_FOLDER}/*{_SUFFIX}"
    files: list[Path] = []
    for path in (Path(name) for name in manifests if name != "-"):
        files += path.rglob(pattern) if path.is_dir() else path.parent.glob(pattern)

    try:
        files.sort(key=lambda file: file.stat().st_mtime)
        return {unquote(file.stem): read_limited(file, LARGE_FILE) for file in files}
    except OSError as error:
        raise InputError(error.filename or _FOLDER, read_failure(error), "Delete it, and apply again") from None
