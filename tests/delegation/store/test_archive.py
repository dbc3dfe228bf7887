"""A backup file is read only if this release understands it, and a key of the master key file signed it."""

import json
from datetime import UTC, datetime

import pytest

from moorage.core.errors import InputError
from moorage.delegation.master_key import MasterKey, generate_master_key
from moorage.delegation.store import archive
from moorage.delegation.store.base import Entry

ENTRIES = [("grant/a", b'{"id": "a"}'), ("x/é\ud800", bytes(range(256))), ("empty", b"")]
CREATED_AT = datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)
KEY = b"AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n"


@pytest.fixture
def master_key(tmp_path):
    def load(*lines):
        (tmp_path / "master.key").write_bytes(b"".join(lines))
        return MasterKey(tmp_path / "master.key")

    return load


@pytest.fixture
async def file(tmp_path, master_key, time_machine):
    async def entries():
        for key, value in ENTRIES:
            yield Entry(key, value, 1)

    time_machine.move_to(CREATED_AT, tick=False)
    await archive.write_archive(tmp_path / "backup", entries(), master_key(KEY))
    return tmp_path / "backup"


def change_header(file, **fields):
    """A field that is None is left out."""
    line, _, rest = file.read_bytes().partition(b"\n")
    header = {name: value for name, value in (json.loads(line) | fields).items() if value is not None}
    file.write_bytes(json.dumps(header, separators=(",", ":")).encode() + b"\n" + rest)


async def test_backup_is_read_after_a_key_rotation(file, master_key):
    found = archive.read_archive(file, master_key(KEY, generate_master_key()))

    assert (found.created_at, list(found.entries())) == (CREATED_AT, ENTRIES)


async def test_backup_of_another_key_is_refused(file, master_key):
    with pytest.raises(InputError, match=r"storage\.master_key_file.*created with another key"):
        archive.read_archive(file, master_key(generate_master_key()))


async def test_checksum_depends_on_the_key(file, master_key):
    keys = master_key(KEY, generate_master_key())
    change_header(file, master_key_fingerprint=keys.fingerprint.decode())
    content = file.read_bytes()[:-32]
    file.write_bytes(content + archive._checksum(content, master_key(KEY).newest))

    with pytest.raises(InputError, match="checksum does not match"):
        archive.read_archive(file, keys)


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"moorage_delegation_backup": archive.ARCHIVE_FORMAT + 1}, "newer release"),
        ({"store_format": archive.FORMAT + 1}, "newer release"),
        ({"store_format": "1"}, "is not a backup"),
        ({"master_key_fingerprint": None}, "is not a backup"),
        ({"created_at": "yesterday"}, "is not a backup"),
        ({"padding": "x" * 4096}, "is not a backup"),
        ({"created_at": "2026-06-01T00:00:00+00:00"}, "checksum does not match"),
    ],
    ids=lambda value: str(value)[:40],
)
async def test_changed_header_is_refused(file, master_key, fields, reason):
    change_header(file, **fields)

    with pytest.raises(InputError, match=reason):
        archive.read_archive(file, master_key(KEY))


async def test_changed_or_truncated_entries_are_refused(file, master_key):
    good = file.read_bytes()
    start = good.index(b"\n") + 1

    for at in (start, len(good) - 33, len(good) - 32, len(good) - 1):
        for content in (good[:at], good[:at] + bytes([good[at] ^ 1]) + good[at + 1 :]):
            file.write_bytes(content)
            with pytest.raises(InputError, match="checksum does not match"):
                archive.read_archive(file, master_key(KEY))
