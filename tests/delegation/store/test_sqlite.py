"""Files, processes and failures of the SQLite backend."""

import asyncio
import signal
import sqlite3
import sys
from contextlib import closing

import pytest

from moorage.core.errors import InputError, StorageError
from moorage.delegation.errors import Unavailable
from moorage.delegation.store.base import Transaction
from moorage.delegation.store.opening import open_store

COMPETITOR = """
import asyncio, pathlib, signal, sys
from moorage.delegation.store.base import Transaction
from moorage.delegation.store.sqlite import SqliteStore

async def main():
    store = await SqliteStore.open(pathlib.Path(sys.argv[1]))
    print(flush=True)
    print(sum([await store.commit(Transaction({f"k/{n}": 0}, {f"k/{n}": b""})) for n in range(101)]), flush=True)
    signal.raise_signal(signal.SIGKILL)

asyncio.run(main())
"""


@pytest.fixture
def options(new_options):
    return new_options()


async def test_all_files_are_private(store, tmp_path):
    assert [path.stat().st_mode & 0o777 for path in tmp_path.glob("*.db*")] == [0o600] * 3


async def test_a_second_process_competes_safely_and_its_commits_survive_a_kill(store, options):
    child = await asyncio.create_subprocess_exec(
        sys.executable, "-c", COMPETITOR, options.path, stdout=asyncio.subprocess.PIPE
    )
    await child.stdout.readline()
    won = sum([await store.commit(Transaction({f"k/{n}": 0}, {f"k/{n}": b""})) for n in range(100)])
    output, _ = await child.communicate()
    assert child.returncode == -signal.SIGKILL
    assert won + int(output) == len(await store.scan("k/", limit=200)) == 101


async def test_a_full_disk_applies_nothing_and_later_writes_work(store):
    store._writer.execute("PRAGMA max_page_count = 10").close()
    with pytest.raises(Unavailable):
        await store.commit(Transaction(writes={"a": b"", "b": bytes(1_000_000)}))
    assert await store.commit(Transaction({"a": 0}, {"a": b""}))


@pytest.mark.parametrize(
    "damage", [lambda data: b"text" * 99, lambda data: data[:5000], lambda data: data[:4096].ljust(len(data), b"\xff")]
)
async def test_a_damaged_file_is_refused_and_kept(store, options, damage):
    await store.close()
    content = damage(options.path.read_bytes())
    options.path.write_bytes(content)
    for create in (False, True):
        with pytest.raises(StorageError, match="delegation restore"):
            await open_store(options, create=create)
    assert options.path.read_bytes() == content


async def test_an_empty_file_and_a_foreign_database_are_refused(options):
    options.path.touch()
    with pytest.raises(InputError, match="delegation init"):
        await open_store(options)
    with closing(sqlite3.connect(options.path)) as connection:
        connection.execute("CREATE TABLE other (x)")
    with pytest.raises(InputError, match=r"storage\.path"):
        await open_store(options, create=True)
