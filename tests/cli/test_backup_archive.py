"""Which archives `moorage restore` reads. These tests work in memory, and extract nothing."""

import gzip
import hashlib
import io
import json
import tarfile

import pytest

from moorage.app.backup import archive
from moorage.core.errors import InputError

VOLUME = "volumes/openstack/db/uid"
HEADER = {"format": archive.FORMAT, "storeFormat": archive.STORE_FORMAT}


def entry(name, kind=tarfile.REGTYPE, content=b"", linkname=""):
    info = tarfile.TarInfo(name)
    info.type, info.size, info.mode, info.linkname = kind, len(content), 0o600, linkname
    return info, content


def directory(name):
    return entry(name, tarfile.DIRTYPE)


def link(name):
    return entry(name, tarfile.SYMTYPE, linkname="target")


def header(fields=HEADER, size=0):
    return entry("moorage-backup.json", content=json.dumps(fields).encode().ljust(size))


def checksum(*entries):
    """Spell out the format, because backups of earlier releases must stay readable."""
    digest = hashlib.sha256()
    for info, content in entries:
        digest.update(json.dumps([info.name, info.type.decode(), info.mode, info.size, info.linkname]).encode())
        digest.update(content)
    return entry("moorage-backup.sha256", content=digest.hexdigest().encode())


def packed(*entries):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for info, content in entries:
            tar.addfile(info, io.BytesIO(content))
    return gzip.compress(out.getvalue(), compresslevel=1)


def sealed(*entries):
    return packed(*entries, checksum(*entries))


def read(content):
    found = []
    archive.read(io.BytesIO(content), "backup", lambda info, chunks: found.append((info.name, b"".join(chunks))))
    return found


STORE = entry("store.db", content=b"store")
FOLDERS = [directory(name) for name in ("pki", "node", "volumes", "volumes/openstack", "volumes/openstack/db")]
START = [header(), STORE, *FOLDERS]


def test_every_entry_of_a_data_directory_is_read():
    files = (archive.RECORD, archive.SERVICE_BLOCK, archive.USER_SEED, "pki/ca.key", f"{VOLUME}/{'x' * 255}")
    entries = [STORE, *FOLDERS, directory(VOLUME), link(f"{VOLUME}/link")]
    entries += [entry(name, content=name.encode()) for name in files]

    assert read(sealed(header(size=4096), *entries)) == [(info.name, content) for info, content in entries]


def test_written_archive_is_read():
    out = io.BytesIO()
    with archive.writing(out) as writer:
        writer.add_bytes("store.db", b"store")

    assert read(out.getvalue()) == [("store.db", b"store")]


def test_archive_can_be_verified_and_then_read_again():
    source = io.BytesIO(sealed(header(), STORE))
    archive.read(source, "backup")

    names = []
    archive.read(source, "backup", lambda info, _chunks: names.append(info.name))
    assert names == ["store.db"]


UNSAFE = {
    "an absolute path": ([entry("/pki/a")], "not a plain relative path"),
    "a parent": ([entry("pki/..")], "not a plain relative path"),
    "a dot": ([entry("pki/.")], "not a plain relative path"),
    "a NUL": ([entry("pki/é\0a")], "not a plain relative path"),
    "a long name": ([entry(f"pki/{'x' * 256}")], "not a plain relative path"),
    "an unknown file": ([entry("other")], "does not belong"),
    "the node's own state": ([directory("node/pods")], "does not belong"),
    "a second store": ([STORE], "appears twice"),
    "a missing directory": ([entry("pki/a/b")], "not inside a directory"),
    "a path below the store": ([entry("store.db/a")], "does not belong"),
    "a path through a file": ([entry("pki/a"), entry("pki/a/b")], "not inside a directory"),
    "a path through a link": (
        [directory(VOLUME), link(f"{VOLUME}/a"), entry(f"{VOLUME}/a/b")],
        "not inside a directory",
    ),
    "a link in place of a volume": ([link(VOLUME)], "link outside a volume"),
    "a deep link among the keys": (
        [directory("pki/a"), directory("pki/a/b"), directory("pki/a/b/c"), link("pki/a/b/c/d")],
        "link outside a volume",
    ),
    "a hard link": ([entry("pki/a", tarfile.LNKTYPE, linkname="store.db")], "not a file, directory"),
    "a pipe": ([entry("pki/a", tarfile.FIFOTYPE)], "not a file, directory"),
}


@pytest.mark.parametrize(("entries", "reason"), UNSAFE.values(), ids=UNSAFE)
def test_unsafe_entry_never_reaches_the_sink(entries, reason):
    names = []

    with pytest.raises(InputError, match=f"unsafe entry .*{reason}"):
        archive.read(io.BytesIO(sealed(*START, *entries)), "backup", lambda info, _chunks: names.append(info.name))

    assert names == [info.name for info, _ in [STORE, *FOLDERS, *entries[:-1]]]


GOOD = sealed(header(), STORE)
SUM = checksum(header(), STORE)
INVALID = {
    "not gzip": (b"text", "is damaged or not a Moorage backup"),
    "truncated": (GOOD[:-1], "is damaged or not a Moorage backup"),
    "a wrong CRC": (GOOD[:-8] + bytes(4) + GOOD[-4:], "CRC check failed"),
    "empty": (packed(), "is not a Moorage backup"),
    "no header": (sealed(STORE), "is not a Moorage backup"),
    "an oversized header": (sealed(header(size=4097), STORE), "is not a Moorage backup"),
    "a link as the header": (sealed(link(archive.HEADER), STORE), "is damaged or not a Moorage backup"),
    "a list as the header": (sealed(header([]), STORE), "no valid format"),
    "no store format": (sealed(header({"format": 1}), STORE), "no valid storeFormat"),
    "format 0": (sealed(header(HEADER | {"format": 0}), STORE), "no valid format"),
    "a format as text": (sealed(header(HEADER | {"format": "1"}), STORE), "no valid format"),
    "a newer format": (sealed(header(HEADER | {"format": archive.FORMAT + 1}), STORE), "has format .*Upgrade"),
    "a newer store": (
        sealed(header(HEADER | {"storeFormat": archive.STORE_FORMAT + 1}), STORE),
        "has storeFormat .*Upgrade",
    ),
    "a file before its directory": (
        sealed(header(), STORE, entry("pki/a"), directory("pki")),
        "not inside a directory",
    ),
    "no checksum": (packed(header(), STORE), "checksum is missing"),
    "changed content": (packed(header(), entry("store.db", content=b"other"), SUM), "does not match"),
    "an added directory": (packed(header(), STORE, directory("pki"), SUM), "does not match"),
    "an entry after the checksum": (packed(header(), STORE, SUM, directory("pki")), "does not match"),
    "no store": (sealed(header()), "has no store.db"),
    "a directory as the store": (sealed(header(), directory("store.db")), "has no store.db"),
}


@pytest.mark.parametrize(("content", "reason"), INVALID.values(), ids=INVALID)
def test_invalid_archive_is_refused(content, reason):
    with pytest.raises(InputError, match=reason):
        read(content)


def test_oversized_checksum_is_not_read():
    """The archive ends inside the entry, so reading it would report an unexpected end of data."""
    oversized = entry(archive.CHECKSUM, content=bytes(100_000))
    content = gzip.decompress(packed(header(), STORE, oversized))[:50_000]

    with pytest.raises(InputError, match="checksum is missing or does not match"):
        read(gzip.compress(content))
