"""Report to `moorage cinder audit` whether each backup has its data, and which data belongs to no backup.

Only the backup service reaches the target. So the API forwards the list of manageable volumes of the host `HOST` to it,
under that list's policy, which admits only administrators. The backups come first, by ID, and then the other data.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, nullcontext
from importlib import import_module
from itertools import islice
from typing import Any

from . import ceph_backups, nfs_backups
from .cinder_types import (
    Backup,
    CephBackupDriver,
)
from .patching import Function, nonblocking

HOST = "moorage-backups"
METHOD = "moorage_list_backups"
PAGE_SIZE = 100
"""Each page must be checked within Cinder's `rpc_response_timeout`."""
_BACKUP_IMAGE = re.compile(r"volume-[0-9a-f-]{36}\.backup\..+")
_BACKUP_FILE = re.compile(r"volume_.+_backup_([0-9a-f-]{36})")
Entry = dict[str, Any]


def ask_backup_service(list_volumes: Function, api: Any, context: Any, host: str, *args: Any, **kwargs: Any) -> Any:
    if host != HOST:
        return list_volumes(api, context, host, *args, **kwargs)

    try:
        after = str(json.loads(kwargs["marker"])["source-name"]) if kwargs.get("marker") else ""
    except (ValueError, KeyError, TypeError):
        raise import_module("cinder.exception").InvalidInput(reason="marker must be an entry's reference") from None

    return import_module("cinder.backup.rpcapi").BackupAPI()._get_cctxt().call(context, METHOD, after=after)


def list_backups(manager: Any, context: Any, after: str) -> list[Entry]:
    driver = manager.service(context)

    def read_records() -> list[Backup]:
        return list(import_module("cinder.objects").BackupList.get_all(context))  # refuses all but administrators

    with ExitStack() as stack:
        target = _CephTarget(driver, stack) if hasattr(driver, "rbd") else _NfsTarget(driver)
        return list(islice(_entries(target, read_records, manager._is_our_backup, after), PAGE_SIZE))


def _entries(
    target: _CephTarget | _NfsTarget,
    read_records: Callable[[], list[Backup]],
    is_ours: Callable[[Backup], bool],
    after: str,
) -> Iterator[Entry]:
    records = sorted(read_records(), key=lambda backup: backup.id)
    for backup in records:
        if f"backup/{backup.id}" > after:
            facts = _check(target, backup) if is_ours(backup) else {"unchecked": "their target is of another type"}
            facts |= {"status": backup.status, "volume": backup.volume_id, "name": backup.display_name or ""}
            facts["created"] = f"{backup.created_at:%Y-%m-%d %H:%M:%S} UTC"
            yield _entry(f"backup/{backup.id}", backup.id, facts)

    # A record is older than its data and outlasts it, so one of the two readings has it.
    stored = target.stored(records)
    needed = {name for backup in filter(is_ours, [*records, *read_records()]) for name in target.needed_by(backup)}
    for path, name in sorted(stored.items()):
        if name not in needed and f"data/{path}" > after:
            yield _entry(f"data/{path}", None, {"path": path})


def _check(target: _CephTarget | _NfsTarget, backup: Backup) -> dict[str, str]:
    if backup.status not in ceph_backups.FINISHED:
        return {}

    try:
        missing = target.missing_data(backup)
        lost_metadata = "" if missing else target.missing_metadata(backup)
    except target.errors as error:
        return {"unchecked": f"their pool or folder cannot be read ({type(error).__name__})"}

    if missing or lost_metadata:
        with backup.as_read_deleted():
            backup.refresh()  # its deletion may have begun meanwhile
    return {"missing": missing, "missing_metadata": lost_metadata} if backup.status in ceph_backups.FINISHED else {}


def _entry(name: str, backup_id: str | None, facts: dict[str, str]) -> Entry:
    return {
        "reference": {"source-name": name},
        "size": 0,
        "cinder_id": backup_id,
        "safe_to_manage": False,
        "reason_not_safe": "a backup is not a volume",
        "extra_info": facts,
    }


class _CephTarget:
    def __init__(self, driver: CephBackupDriver, stack: ExitStack) -> None:
        self.errors = (driver.rbd.Error, driver.rados.Error)
        self._driver = driver
        self._name = import_module("oslo_config.cfg").CONF.backup_ceph_pool
        self._pool = stack.enter_context(ceph_backups.connected(driver, self._name))

    def missing_data(self, backup: Backup) -> str:
        if backup.container == self._name:
            return self._pool.missing_data(backup)
        return ceph_backups.missing_in_own_pool(self._driver, backup)

    def missing_metadata(self, backup: Backup) -> str:
        """Return the path of the object that has the volume's record, if that is gone."""
        is_in_target = backup.container == self._name
        with (
            nullcontext(self._pool) if is_in_target else ceph_backups.connected(self._driver, backup.container) as pool
        ):
            return "" if pool.has_metadata(backup) else f"{backup.container}/{ceph_backups.metadata_object(backup)}"

    def stored(self, _records: Sequence[Backup]) -> dict[str, str]:
        """The name of each backup image, by its path."""
        return {f"{self._name}/{name}": name for name in self._pool.names() if _BACKUP_IMAGE.fullmatch(name)}

    def needed_by(self, backup: Backup) -> list[str]:
        if recorded := ceph_backups.recorded_image(backup):
            return [recorded]
        return [ceph_backups.own_image(backup), ceph_backups.shared_image(backup)]


class _NfsTarget(nfs_backups.Export):
    errors = (OSError,)

    def missing_metadata(self, _backup: Backup) -> str:
        return ""  # it is a part of the index

    def stored(self, records: Sequence[Backup]) -> dict[str, str]:
        """The backup ID of each set of files, by their common prefix."""
        return dict(nonblocking(self._walk)({backup.id for backup in records}))

    def needed_by(self, backup: Backup) -> list[str]:
        return [backup.id]

    def _walk(self, known_ids: set[str]) -> dict[str, str]:
        root = self._driver.backup_path
        found = {}

        for folder, subfolders, files in os.walk(root):
            # A backup's own folder can have many thousands of files, and a filer keeps its snapshots in a hidden one.
            subfolders[:] = [name for name in subfolders if name not in known_ids and not name.startswith(".")]
            for match in filter(None, map(_BACKUP_FILE.match, files)):
                found[os.path.relpath(f"{folder}/{match[0]}*", root)] = match[1]

        return found
