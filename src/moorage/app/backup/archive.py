"""The backup format: a tar.gz that starts with a header and ends with a checksum of everything before it."""

import gzip
import hashlib
import io
import json
import tarfile
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import IO, Any

from moorage import __version__
from moorage.apiserver.storage.store import FORMAT as STORE_FORMAT
from moorage.app.machine.remembered_options import RECORD
from moorage.core.errors import InputError
from moorage.node.pods.users import USER_SEED
from moorage.progress import counting

FORMAT = 1
HEADER = "moorage-backup.json"
CHECKSUM = "moorage-backup.sha256"
STORE = "store.db"
SERVICE_BLOCK = "node/services"
VOLUME_DEPTH = 4
"""The number of parts in `volumes/NAMESPACE/CLAIM/UID`."""
_MIB = 1 << 20
_CHUNK = _MIB
_MAX_HEADER = 4096
_MAX_NAME = 255
_ANOTHER = "Nothing was restored. Use another backup"

Sink = Callable[[tarfile.TarInfo, Iterator[bytes]], None]
"""Receives each validated entry and its content."""


def _describe(entry: tarfile.TarInfo) -> bytes:
    return json.dumps([entry.name, entry.type.decode(), entry.mode, entry.size, entry.linkname]).encode()


class _Observed:
    """A source that also passes what is read to `update`."""

    def __init__(self, source: IO[bytes], update: Callable[[bytes], None]) -> None:
        self._source = source
        self._update = update

    def read(self, size: int = -1, /) -> bytes:
        chunk = self._source.read(size)
        self._update(chunk)
        return chunk

    def seek(self, position: int, /) -> int:
        return self._source.seek(position)


class Writer:
    """Adds entries to an archive. A directory must be added before its contents."""

    def __init__(self, tar: tarfile.TarFile, advance: Callable[[int], None]) -> None:
        self._tar = tar
        self._advance = advance
        self.digest = hashlib.sha256()

    def add(self, entry: tarfile.TarInfo, content: IO[bytes] | None = None) -> None:
        self.digest.update(_describe(entry))
        self._tar.addfile(entry, _Observed(content, self._note) if content else None)

    def _note(self, chunk: bytes) -> None:
        self.digest.update(chunk)
        self._advance(len(chunk))

    def add_bytes(self, name: str, content: bytes) -> None:
        entry = tarfile.TarInfo(name)
        entry.size, entry.mode, entry.mtime = len(content), 0o600, int(time.time())
        self.add(entry, io.BytesIO(content))

    def add_directory(self, name: str) -> None:
        entry = tarfile.TarInfo(name)
        entry.type, entry.mode, entry.mtime = tarfile.DIRTYPE, 0o700, int(time.time())
        self.add(entry)


@contextmanager
def writing(out: IO[bytes]) -> Iterator[Writer]:
    with (
        counting("writing MiB", unit=_MIB) as advance,
        gzip.GzipFile("", "wb", compresslevel=3, fileobj=out) as packed,
        tarfile.open(fileobj=packed, mode="w|") as tar,
    ):
        writer = Writer(tar, advance)
        header = {"format": FORMAT, "storeFormat": STORE_FORMAT, "moorage": __version__}
        writer.add_bytes(HEADER, json.dumps(header).encode())
        yield writer
        writer.add_bytes(CHECKSUM, writer.digest.hexdigest().encode())


def read(source: IO[bytes], name: str, sink: Sink | None = None) -> None:
    """Validate the whole archive, passing each entry to `sink`. The checksum is known only at the end.

    Raises:
        InputError: the archive is damaged, unsafe or of a newer format.
    """
    size = source.seek(0, io.SEEK_END)
    source.seek(0)
    try:
        with (
            counting("extracting MiB" if sink else "verifying MiB", size, _MIB) as advance,
            gzip.GzipFile(mode="rb", fileobj=_Observed(source, lambda chunk: advance(len(chunk)))) as packed,
            tarfile.open(fileobj=packed, mode="r|") as tar,
        ):
            _read_entries(tar, name, sink or (lambda _entry, _content: None))
            while packed.read(_CHUNK):  # gzip checks its CRC and length at the end
                pass
    except (tarfile.TarError, gzip.BadGzipFile, zlib.error, EOFError, ValueError) as error:
        raise InputError(name, f"is damaged or not a Moorage backup ({error})", _ANOTHER) from error


def _read_entries(tar: tarfile.TarFile, name: str, sink: Sink) -> None:
    digest = hashlib.sha256()
    seen: dict[str, bool] = {}

    def content(entry: tarfile.TarInfo) -> Iterator[bytes]:
        if entry.isreg() and (file := tar.extractfile(entry)):
            while chunk := file.read(_CHUNK):
                digest.update(chunk)
                yield chunk

    first = tar.next()
    if first is None or first.name != HEADER or first.size > _MAX_HEADER:
        raise InputError(name, "is not a Moorage backup", "Name an archive that `moorage backup` wrote")
    digest.update(_describe(first))
    _check_header(json.loads(b"".join(content(first))), name)
    while (entry := tar.next()) is not None and entry.name != CHECKSUM:
        if problem := _problem(entry, seen):
            raise InputError(name, f"has the unsafe entry {entry.name!r}, which {problem}", _ANOTHER)
        seen[entry.name] = entry.isdir()
        digest.update(_describe(entry))
        chunks = content(entry)
        sink(entry, chunks)
        for _ in chunks:
            pass
    expected = digest.hexdigest().encode()
    if entry is None or entry.size != len(expected) or b"".join(content(entry)) != expected or tar.next() is not None:
        raise InputError(name, "is damaged: its checksum is missing or does not match", _ANOTHER)
    if seen.get(STORE) is not False:
        raise InputError(name, f"is damaged: it has no {STORE}", _ANOTHER)


def _check_header(header: Any, name: str) -> None:
    for field, supported in (("format", FORMAT), ("storeFormat", STORE_FORMAT)):
        found = header.get(field) if isinstance(header, dict) else None
        if not isinstance(found, int) or found < 1:
            raise InputError(name, f"is damaged: its header has no valid {field}", _ANOTHER)
        if found > supported:
            why = f"has {field} {found}, but this version of Moorage supports up to {supported}"
            raise InputError(name, why, "Nothing was restored. Upgrade Moorage")


def _problem(entry: tarfile.TarInfo, seen: dict[str, bool]) -> str:
    """Return why an entry must not be extracted, or "" if it is safe.

    `seen` maps the name of each earlier entry to whether it is a directory.
    """
    parts = entry.name.split("/")
    if any(part in ("", ".", "..") or "\0" in part or len(part) > _MAX_NAME for part in parts):
        return "is not a plain relative path"
    if entry.name not in (STORE, RECORD, "node", SERVICE_BLOCK, USER_SEED) and parts[0] not in ("pki", "volumes"):
        return "does not belong in a data directory"
    if entry.name in seen:
        return "appears twice"
    if len(parts) > 1 and not seen.get("/".join(parts[:-1])):
        return "is not inside a directory of the archive"
    if entry.issym():
        return "" if parts[0] == "volumes" and len(parts) > VOLUME_DEPTH else "is a link outside a volume"
    return "" if entry.type in (tarfile.REGTYPE, tarfile.DIRTYPE) else "is not a file, directory or symbolic link"
