"""Back up a store while it serves, and restore it without bringing back revoked authority."""

import asyncio
import time
from collections.abc import Iterator, Sequence
from contextlib import AsyncExitStack, aclosing
from datetime import datetime
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Final

from moorage.core.errors import InputError, RefusedError, StorageError
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject

from .audit.checkpoint import BASELINE, CHANGES, Checkpoint
from .audit.coverage import Coverage
from .audit.events import Event
from .audit.history import History, read_history
from .audit.log import AuditLog
from .audit.nodes import NODES, PROCESSES, RegisteredNode, describe_unread, find_node, list_nodes, unread_nodes
from .audit.reader import read_available
from .audit.replay import OVERLAP, Replayed, replay
from .audit.reports import parse_reports
from .audit.rollback import ROLLED_BACK_KEY, latest_change_entries, reported_missing
from .audit.store_identity import new_store_id, refuse_unrelated_logs
from .clients.repository import ClientRepository
from .config import Config
from .master_key import MasterKey
from .master_key_rotation import rotate
from .store.archive import Archive, read_archive, write_archive
from .store.base import Store, Transaction, closing_store
from .store.opening import (
    FORMAT,
    FORMAT_KEY,
    LIMITED_GRANTS_RESTORED_AT_KEY,
    RESTORED_AT_KEY,
    RESTORING,
    connect,
    location,
    open_store,
)
from .tokens.keys import RETIREMENT_DELAY, KeyRepository, Keyring
from .tokens.rotation import key_status

_NOT_COPIED: Final = (FORMAT_KEY, ROLLED_BACK_KEY, CHANGES, NODES, PROCESSES)
"""These describe the old store. The nodes of the new one register themselves."""
_MAX_LISTED: Final = 5
_MAX_AUDITED_GRANTS: Final = 10_000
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
    config: Config,
    path: Path,
    audit_directories: Sequence[Path] = (),
    *,
    accept_lost_revocations: bool = False,
    retire_nodes: Sequence[str] = (),
) -> Replayed:
    """Restore into an empty store. The backup and the audit logs are verified before the first write."""
    master_key = MasterKey(config.storage.master_key_file)
    archive = read_archive(path, master_key)
    metadata = [(key, value) for key, value in archive.entries() if key.startswith(_NOT_COPIED)]
    retired = [find_node(list_nodes(metadata), name, "--retire-node") for name in retire_nodes]
    history, known, losses = _read_audit(config, archive.created_at, metadata, audit_directories, master_key, retired)

    if not (audit_directories or accept_lost_revocations):
        fix = f"Give it once for every node. This node's is {config.delegation.audit_directory}"
        raise RefusedError("--audit-directory", "is needed to keep later revocations", fix)
    if losses and not accept_lost_revocations:
        fixes = ["Use a newer backup, or give the audit directory of every node with its rotated files"]
        if not retired:
            fixes.append("For a node that was lost before the backup, pass --retire-node NAME")
        fixes.append("As a last resort, pass --accept-lost-revocations")

        problem = f"later revocations would be lost: {join_limited(losses, _MAX_LISTED, '; ')}"
        raise RefusedError("--audit-directory", problem, ". ".join(fixes))

    async with AsyncExitStack() as stack:
        # Without a guard: after a trial restore, the nodes must not expect these changes in their own store.
        audit = AuditLog(config.delegation.audit_directory, master_key.audit_key)
        stack.push_async_callback(audit.close)
        store = await stack.enter_async_context(closing_store(await connect(config.storage, create=True)))
        where = location(config.storage)
        claim = await _claim(store, where)

        async def write(writes: dict[str, bytes | None]) -> None:
            if not await store.commit(Transaction({FORMAT_KEY: claim}, writes)):
                raise StorageError(
                    where, "was changed during the restore", "Stop whatever uses it, and restore into an empty store"
                )

        for batch in _batches(archive, known):
            await write(batch)
        replayed = await replay(store, history, archive.created_at)
        replayed.losses = losses
        await rotate(store, master_key, audit)  # an old backup must not bring a retired master key back into use
        await _replace_signing_keys(store, master_key, audit, archive, history)

        # The backup's last change does not imply the replayed ones, so the restore takes its place.
        change = new_store_id()
        details = _audit_details(path, archive, replayed) | {"accept_lost_revocations": accept_lost_revocations}
        details["retired_nodes"] = [node.identity._asdict() for node in retired]
        event = Event("store.restore", None, where, details, change)
        await audit.record(event, "pending")
        await write(latest_change_entries(change))

        now = b"%d" % time.time()
        await write({RESTORED_AT_KEY: now, LIMITED_GRANTS_RESTORED_AT_KEY: now, FORMAT_KEY: b"%d" % FORMAT})
        audit.enqueue(event)
    return replayed


def _audit_details(path: Path, archive: Archive, replayed: Replayed) -> JsonObject:
    return {
        "backup": str(path),
        "restored_from": archive.created_at.isoformat(),
        "losses": replayed.losses,
        "replayed": dict(replayed.counts),
        "disabled_client_ids": [client.client_id for client in replayed.uncertain_clients],
        "lost_client_ids": [client.client_id for client in replayed.lost_clients],
        "lost_grant_count": len(replayed.lost_grants),
        "lost_grants": [grant._asdict() for grant in replayed.lost_grants[:_MAX_AUDITED_GRANTS]],
        "lost_ec2_credential_count": len(replayed.lost_credentials),
    }


def _read_audit(
    config: Config,
    start: datetime,
    metadata: Sequence[tuple[str, bytes]],
    directories: Sequence[Path],
    master_key: MasterKey,
    retired: Sequence[RegisteredNode],
) -> tuple[History, Checkpoint, list[str]]:
    """Return the changes to replay, the IDs of all known changes, and a description of each missing part of the log."""
    # The given directories may hold only archived files, while the newest are still in this node's own.
    own = [config.delegation.audit_directory] if config.delegation.audit_directory.is_dir() else []
    coverage = Coverage()
    backed_up = Checkpoint.from_entries(metadata)
    history = read_history(read_available([*directories, *own], master_key.audit_keys, coverage), start, backed_up)
    refuse_unrelated_logs(coverage.checkpoints, backed_up)

    known = Checkpoint()
    known.merge(backed_up)
    known.merge(coverage.checkpoint)
    known.add(BASELINE, *history.later_changes, *reported_missing(metadata))
    for report in parse_reports(metadata):
        if report.shares_history:
            known.add(*report.missing)

    nodes = list_nodes(metadata)
    unread = unread_nodes(nodes, coverage, retired)
    read = [node for node in nodes if node not in unread and node not in retired]
    has_earlier_index = any(node.identity.id in coverage.indexed_nodes for node in read)

    losses = []
    # This check comes first so that it is always shown. It also finds what a wrong clock or a new node hides from the
    # others, which can name a file or node.
    if count := history.count_missing(known, backed_up):
        losses.append(f"the log of a node or a file is missing, with at least {count} of the changes since the backup")
    losses += [f"{directory} holds no audit log" for directory in directories if not coverage.has_log(directory)]
    if not (history.reaches_backup or coverage.reaches(start) or has_earlier_index):
        losses.append(f"no audit log reaches back to {start:%Y-%m-%dT%H:%M:%SZ}")
    losses += [describe_unread(node, read) for node in unread]
    losses += coverage.losses(start - OVERLAP)
    return history, known, losses


async def _claim(store: Store, where: str) -> int:
    """Mark an empty store so that it cannot be served or initialized, and return the mark's revision."""
    if not await store.scan("", limit=1) and await store.commit(Transaction({FORMAT_KEY: 0}, {FORMAT_KEY: RESTORING})):
        [mark] = await store.get(FORMAT_KEY)
        if mark:
            return mark.revision
    raise RefusedError(where, "is not empty", "Set storage.path or storage.prefix to a new value, and skip `init`")


def _batches(archive: Archive, known: Checkpoint) -> Iterator[dict[str, bytes | None]]:
    batch: dict[str, bytes | None] = {}
    size = 0
    copied = ((key, value) for key, value in archive.entries() if not key.startswith(_NOT_COPIED))
    for key, value in chain(copied, known.entries()):
        if len(batch) == _BATCH_KEYS or size + len(value) > _BATCH_BYTES:
            yield batch
            batch = {}
            size = 0
        batch[key] = value
        size += len(key) + len(value)
    yield batch


async def _replace_signing_keys(
    store: Store, master_key: MasterKey, audit: AuditLog, archive: Archive, history: History
) -> None:
    """Withdraw every restored key, because it or a token that it signed may have been revoked after the backup."""
    keys = KeyRepository(store, master_key)

    async def prepare(old: Keyring, transaction: Transaction) -> Event:
        domain_id = old.domain_id
        new = old.rotated(keys.generate(domain_id), keys.generate(domain_id), int(time.time()), withdraw=True)
        # A validator that reads only the key set trusts the withdrawn keys until its cache expires.
        revoked = dict.fromkeys(history.revoked_jtis[domain_id], int(time.time()) + RETIREMENT_DELAY)
        new = new.model_copy(update={"emergency": None, "revoked_jtis": new.revoked_jtis | revoked})
        keys.save(transaction, new)
        states = {"old": key_status(old).model_dump(), "new": key_status(new).model_dump()}
        return Event("signing_key.rotate", None, domain_id, {**states, "restored_from": archive.created_at.isoformat()})

    for domain_id in history.revoked_jtis:
        await keys.ensure(domain_id)  # its keys may be newer than the backup
    for keyring in await keys.all():
        await audit.transact(store, partial(prepare, keyring))
    for client in await ClientRepository(store).all():
        await keys.ensure(client.domain_id)  # a replayed client may be the first of its domain
