"""The backup format: a tar.gz that starts with a header and ends with a checksum of everything before it.

The backups of a machine and of a cluster differ only in their `Layout`.
"""

import gzip
import hashlib
import io
import json
import os
import tarfile
import tempfile
import time
import zlib
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any, Final, NamedTuple

from moorage import __version__
from moorage.apiserver.storage.store import FORMAT as STORE_FORMAT
from moorage.app.machine.remembered_options import RECORD
from moorage.console.progress import counting
from moorage.core.errors import InputError
from moorage.node.pods.users import USER_SEED
from moorage.process.files import sync_directory

FORMAT = 1
HEADER = "moorage-backup.json"
CHECKSUM = "moorage-backup.sha256"
STORE = "store.db"
OBJECTS = "objects.json"
SERVICE_BLOCK = "node/services"
VOLUME_DEPTH = 4
"""The number of parts in `volumes/NAMESPACE/CLAIM/UID`."""
_MIB = 1 << 20
_CHUNK = _MIB
_MAX_HEADER = 4096
_MAX_NAME = 255
_SCRATCH = ".moorage-backup-"
_ANOTHER = "Nothing was restored. Use another backup"

Sink = Callable[[tarfile.TarInfo, Iterator[bytes]], None]
"""Receives each validated entry and its content."""


class Layout(NamedTuple):
    """What an archive holds.

    Args:
        formats: the fields of its header, each with the newest version that this release reads.
        main: the file that it must have.
        names, folders: its other entries, and the folders in which any entry may be.
        usage: how to restore it.
    """

    source: str
    formats: Mapping[str, int]
    main: str
    usage: str
    names: tuple[str, ...] = ()
    folders: tuple[str, ...] = ()


MACHINE: Final = Layout(
    "one machine",
    {"format": FORMAT, "storeFormat": STORE_FORMAT},
    STORE,
    "Restore it with --data, and without --kubeconfig and --context",
    names=(RECORD, "node", SERVICE_BLOCK, USER_SEED),
    folders=("pki", "volumes"),
)
CLUSTER: Final = Layout(
    "a cluster", {"format": FORMAT, "clusterFormat": 1}, OBJECTS, "Name the new cluster with --kubeconfig or --context"
)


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
def writing(out: IO[bytes], layout: Layout = MACHINE) -> Iterator[Writer]:
    with (
        counting("writing MiB", unit=_MIB) as advance,
        gzip.GzipFile("", "wb", compresslevel=3, fileobj=out) as packed,
        tarfile.open(fileobj=packed, mode="w|") as tar,
    ):
        writer = Writer(tar, advance)
        writer.add_bytes(HEADER, json.dumps({**layout.formats, "moorage": __version__}).encode())
        yield writer
        writer.add_bytes(CHECKSUM, writer.digest.hexdigest().encode())


def check_target(target: Path) -> None:
    """Raise InputError unless a new archive can be written there."""
    if os.path.lexists(target):
        raise InputError(str(target), "already exists", "Choose another name, or move it away first")
    if not target.parent.is_dir():
        raise InputError(str(target.parent), "is not a directory", "Create it first")


@contextmanager
def creating(target: Path, layout: Layout) -> Iterator[tuple[Writer, Path]]:
    """Write `target` with mode 0600, and yield a scratch folder too. It appears once it is complete and verified."""
    with tempfile.TemporaryDirectory(prefix=_SCRATCH, dir=target.parent) as scratch:
        draft = Path(scratch) / "archive"
        with open(os.open(draft, os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o600), "w+b") as out:
            with writing(out, layout) as writer:
                yield writer, Path(scratch)
            out.flush()
            os.fsync(out.fileno())
            read(out, str(target), layout=layout)
        draft.rename(target)
    sync_directory(target.parent)


def unfinished_backups(target: Path) -> list[Path]:
    """Return the folders beside `target` of backups that were killed, or that another process is still writing."""
    return sorted(target.parent.glob(f"{_SCRATCH}*"))


def read(source: IO[bytes], name: str, sink: Sink | None = None, *, layout: Layout = MACHINE) -> None:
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
            _read_entries(tar, name, layout, sink or (lambda _entry, _content: None))
            while packed.read(_CHUNK):  # gzip checks its CRC and length at the end
                pass
    except (tarfile.TarError, gzip.BadGzipFile, zlib.error, EOFError, ValueError) as error:
        raise InputError(name, f"is damaged or not a Moorage backup ({error})", _ANOTHER) from error


def _read_entries(tar: tarfile.TarFile, name: str, layout: Layout, sink: Sink) -> None:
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
    _check_header(json.loads(b"".join(content(first))), name, layout)
    while (entry := tar.next()) is not None and entry.name != CHECKSUM:
        if problem := _problem(entry, seen, layout):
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
    if seen.get(layout.main) is not False:
        raise InputError(name, f"is damaged: it has no {layout.main}", _ANOTHER)


def _check_header(header: Any, name: str, layout: Layout) -> None:
    other = CLUSTER if layout is MACHINE else MACHINE
    if isinstance(header, dict) and other.formats.keys() <= header.keys():
        raise InputError(name, f"is a backup of {other.source}", other.usage)

    for field, supported in layout.formats.items():
        found = header.get(field) if isinstance(header, dict) else None
        if not isinstance(found, int) or found < 1:
            raise InputError(name, f"is damaged: its header has no valid {field}", _ANOTHER)
        if found > supported:
            why = f"has {field} {found}, but this version of Moorage supports up to {supported}"
            raise InputError(name, why, "Nothing was restored. Upgrade Moorage")


def _problem(entry: tarfile.TarInfo, seen: dict[str, bool], layout: Layout) -> str:
    """Return why an entry must not be extracted, or "" if it is safe.

    `seen` maps the name of each earlier entry to whether it is a directory.
    """
    parts = entry.name.split("/")
    if any(part in ("", ".", "..") or "\0" in part or len(part) > _MAX_NAME for part in parts):
        return "is not a plain relative path"
    if entry.name not in (layout.main, *layout.names) and parts[0] not in layout.folders:
        return f"does not belong in a backup of {layout.source}"
    if entry.name in seen:
        return "appears twice"
    if len(parts) > 1 and not seen.get("/".join(parts[:-1])):
        return "is not inside a directory of the archive"
    if entry.issym():
        return "" if parts[0] == "volumes" and len(parts) > VOLUME_DEPTH else "is a link outside a volume"
    return "" if entry.type in (tarfile.REGTYPE, tarfile.DIRTYPE) else "is not a file, directory or symbolic link"
