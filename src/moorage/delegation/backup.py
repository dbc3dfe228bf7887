"""Back up a store while it serves, and restore it without bringing back revoked authority."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator, Sequence
from contextlib import AsyncExitStack, aclosing
from functools import partial
from pathlib import Path
from typing import Final

from moorage.core.errors import InputError, RefusedError, StorageError

from .audit.events import Event
from .audit.log import AuditLog
from .audit.reader import read_events
from .audit.replay import Replayed, read_history, replay
from .clients.repository import ClientRepository
from .config import Config
from .master_key import MasterKey
from .store.archive import Archive, read_archive, write_archive
from .store.base import Store, Transaction, closing_store
from .store.opening import FORMAT, FORMAT_KEY, RESTORING, connect, location, open_store
from .tokens.keys import KeyRepository, Keyring
from .tokens.rotation import key_status

RESTORED_AT_KEY: Final = "meta/restored_at"
_BATCH_KEYS: Final = 120
_BATCH_BYTES: Final = 512 * 1024
"""etcd allows 128 operations and 1.5 MiB per transaction."""


async def create_backup(config: Config, path: Path) -> int:
    """Write a consistent snapshot to a new file, and return the number of entries."""
    if await asyncio.to_thread(path.exists):
        raise InputError(str(path), "already exists", "Name a new file")
    master_key = MasterKey(config.storage.master_key_file)
    async with closing_store(await open_store(config.storage)) as store:
        await master_key.bind(store)
        async with aclosing(store.snapshot()) as entries:
            return await write_archive(path, entries, master_key)


async def restore_backup(
    config: Config, path: Path, audit_directories: Sequence[Path] = (), *, accept_lost_revocations: bool = False
) -> Replayed:
    """Restore into an empty store. The backup and the audit logs are verified before the first write."""
    master_key = MasterKey(config.storage.master_key_file)
    archive = read_archive(path, master_key)
    directories = {directory.resolve() for directory in audit_directories}
    history = read_history(read_events(directories, master_key.audit_key), archive.created_at)
    if not (history.reaches_backup or accept_lost_revocations):
        raise RefusedError(
            "--audit-directory",
            f"no audit log reaches back to {archive.created_at:%Y-%m-%dT%H:%M:%SZ}, so later revocations would be lost",
            "Give the audit directory of every node, or pass --accept-lost-revocations",
        )
    async with AsyncExitStack() as stack:
        audit = AuditLog(config.delegation.audit_directory, master_key.audit_key)
        stack.push_async_callback(audit.close)
        store = await stack.enter_async_context(closing_store(await connect(config.storage, create=True)))
        where = location(config.storage)
        claim = await _claim(store, where)

        async def write(writes: dict[str, bytes | None]) -> None:
            if not await store.commit(Transaction({FORMAT_KEY: claim}, writes)):
                raise StorageError(where, "was changed during the restore", "Delete it and restore again")

        for batch in _batches(archive):
            await write(batch)
        replayed = await replay(store, history)
        await _replace_signing_keys(store, master_key, audit, archive)
        await write({RESTORED_AT_KEY: b"%d" % time.time(), FORMAT_KEY: b"%d" % FORMAT})
    return replayed


async def _claim(store: Store, where: str) -> int:
    """Mark an empty store so that it cannot be served or initialized, and return the mark's revision."""
    if not await store.scan("", limit=1) and await store.commit(Transaction({FORMAT_KEY: 0}, {FORMAT_KEY: RESTORING})):
        [mark] = await store.get(FORMAT_KEY)
        if mark:
            return mark.revision
    raise RefusedError(where, "is not empty", "Set storage.path or storage.prefix to a new value, and skip `init`")


def _batches(archive: Archive) -> Iterator[dict[str, bytes | None]]:
    batch: dict[str, bytes | None] = {}
    size = 0
    for key, value in archive.entries():
        if len(batch) == _BATCH_KEYS or size + len(value) > _BATCH_BYTES:
            yield batch
            batch, size = {}, 0
        if key != FORMAT_KEY:
            batch[key] = value
            size += len(key) + len(value)
    yield batch


async def _replace_signing_keys(store: Store, master_key: MasterKey, audit: AuditLog, archive: Archive) -> None:
    """Withdraw every restored key, because it or a token that it signed may have been revoked after the backup."""
    keys = KeyRepository(store, master_key)

    async def prepare(old: Keyring, transaction: Transaction) -> Event:
        domain_id = old.domain_id
        new = old.rotated(keys.generate(domain_id), keys.generate(domain_id), int(time.time()), withdraw=True)
        new = new.model_copy(update={"emergency": None})
        keys.save(transaction, new)
        states = {"old": key_status(old).model_dump(), "new": key_status(new).model_dump()}
        return Event("signing_key.rotate", None, domain_id, {**states, "restored_from": archive.created_at.isoformat()})

    for keyring in await keys.all():
        await audit.transact(store, partial(prepare, keyring))
    for client in await ClientRepository(store).all():
        await keys.ensure(client.domain_id)  # a replayed client may be the first of its domain
