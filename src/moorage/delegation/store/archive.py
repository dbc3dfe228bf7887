"""The backup file: a JSON header line, the entries as gzipped JSON lines, and an HMAC-SHA256 of both."""

import gzip
import hmac
import io
from collections.abc import AsyncIterable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

import orjson

from moorage.core.errors import InputError
from moorage.delegation.master_key import Key, MasterKey, key_id
from moorage.process.files import write_atomic

from .base import Entry, decode_key, encode_key
from .opening import FORMAT

ARCHIVE_FORMAT: Final = 1
_MAX_HEADER_BYTES: Final = 4096
_CHECKSUM_BYTES: Final = 32
_BYTES_AS_TEXT: Final = "latin-1"
"""Lossless like base64, but leaves the stored JSON compressible."""


@dataclass(frozen=True, slots=True)
class Archive:
    """A verified backup. It is held in memory, so the file cannot change between verification and use."""

    created_at: datetime
    compressed: bytes = field(repr=False)

    def entries(self) -> Iterator[tuple[str, bytes]]:
        with gzip.GzipFile(fileobj=io.BytesIO(self.compressed)) as lines:
            for key, value in map(orjson.loads, lines):
                yield decode_key(key.encode(_BYTES_AS_TEXT)), value.encode(_BYTES_AS_TEXT)


async def write_archive(path: Path, entries: AsyncIterable[Entry], master_key: MasterKey) -> int:
    """Write a backup atomically, and return the number of entries."""
    key = master_key.keys[master_key.fingerprint]
    header = {
        "moorage_delegation_backup": ARCHIVE_FORMAT,
        "store_format": FORMAT,
        "created_at": datetime.now(UTC),
        "master_key_fingerprint": key.fingerprint.decode(),
    }
    content = io.BytesIO()
    count = 0
    content.write(orjson.dumps(header) + b"\n")
    with gzip.GzipFile(fileobj=content, mode="wb", compresslevel=3) as lines:
        async for entry in entries:
            row = [part.decode(_BYTES_AS_TEXT) for part in (encode_key(entry.key), entry.value)]
            lines.write(orjson.dumps(row) + b"\n")
            count += 1
    content.write(_checksum(content.getvalue(), key))
    write_atomic(path, content.getvalue())
    return count


def read_archive(path: Path, master_key: MasterKey) -> Archive:
    """Read and verify a whole backup."""
    with path.open("rb") as file:
        header = file.readline(_MAX_HEADER_BYTES)
        created_at, key = _check_header(path, header, master_key)
        rest = file.read()
    compressed = rest[:-_CHECKSUM_BYTES]
    checksum = rest[-_CHECKSUM_BYTES:]
    if not hmac.compare_digest(checksum, _checksum(header + compressed, key)):
        raise InputError(str(path), "is damaged: its checksum does not match", "Use another backup")
    return Archive(created_at, compressed)


def _check_header(path: Path, line: bytes, master_key: MasterKey) -> tuple[datetime, Key]:
    try:
        header = orjson.loads(line)
        if header["moorage_delegation_backup"] > ARCHIVE_FORMAT or header["store_format"] > FORMAT:
            raise InputError(str(path), "was written by a newer release", "Upgrade Moorage")
        fingerprint = str(header["master_key_fingerprint"]).encode()
        if fingerprint not in master_key.keys:
            problem = f"{path} was created with another key ({key_id(fingerprint)})"
            raise InputError("storage.master_key_file", problem, "Add that key as the file's first line")
        return datetime.fromisoformat(header["created_at"]), master_key.keys[fingerprint]
    except ValueError, KeyError, TypeError:
        raise InputError(
            str(path), "is damaged or is not a backup", "Use a file written by `moorage delegation backup`"
        ) from None


def _checksum(content: bytes, key: Key) -> bytes:
    # The checksum is keyed, so that write access to the backups is not enough to add a grant.
    return hmac.digest(hmac.digest(key.audit_key, b"backup checksum", "sha256"), content, "sha256")
