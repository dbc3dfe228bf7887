"""Keep a full or silent Ceph pool from stopping other requests, and let users free space in a full one.

Ceph's libraries wait for such a pool without a time limit. Even opening an image for writing waits for free space.
"""

from __future__ import annotations

import errno
import os
from contextvars import ContextVar
from importlib import import_module
from types import SimpleNamespace
from typing import Any

from moorage.cinder.scripts.monitors.monitor_ceph import write_probe

from .backup_refusals import refuse
from .ceph_backups import connected
from .cinder_types import (
    Backup,
    CephBackupDriver,
    CephDriver,
)
from .patching import Change, Function, find, nonblocking

_FULL_FORCE = 128
"""librados's flag for a write that a full pool must accept. Its Python module has no name for it."""
_is_deleting = ContextVar("is_deleting", default=False)


class _Threaded:
    """Runs an object's methods in native threads.

    Eventlet's own proxy is callable, so the proxy that Cinder puts around a volume would take it for a method.
    """

    def __init__(self, wrapped: Any) -> None:
        self._wrapped = wrapped

    def __getattr__(self, name: str) -> Any:
        attribute = getattr(self._wrapped, name)
        return nonblocking(attribute) if callable(attribute) else attribute


def in_native_threads(target: str) -> Change:
    """Have one module create and use the objects of a library's class outside the event loop.

    `target` is written `module:library.Class`.
    """

    def change() -> None:
        module, _, path = target.partition(":")
        library, _, name = path.partition(".")
        if find(f"{module}:{library}") is None:  # an image without Ceph's libraries
            return

        create = find(target)

        def create_in_thread(*args: Any, **kwargs: Any) -> Any:
            return _Threaded(nonblocking(create)(*args, **kwargs))

        names = vars(find(f"{module}:{library}")) | {name: create_in_thread}
        setattr(import_module(module), library, SimpleNamespace(**names))

    return change


def read_without_writing() -> None:
    """Stop Ceph from recording when an image was last read. A restore would wait for that write on a full pool.

    Ceph's libraries and the `rbd` command both read this variable.
    """
    os.environ["CEPH_ARGS"] = f"{os.environ.get('CEPH_ARGS', '')} --rbd_atime_update_interval=0".strip()


def back_up_unless_full(back_up: Function, driver: CephBackupDriver, backup: Backup, *args: Any, **kwargs: Any) -> Any:
    """Fail a backup to a full pool. Only a few requests run at once, so waiting backups would keep restores out."""
    with connected(driver, backup.container) as pool:
        try:
            nonblocking(write_probe)(pool.ioctx)
        except driver.rados.Error as error:
            if error.errno not in (errno.EDQUOT, errno.ENOSPC):
                raise
            refuse("the backup pool is full; delete old backups, or ask an administrator for more space")

    return back_up(driver, backup, *args, **kwargs)


def delete_even_if_full(delete: Function, driver: CephDriver, *args: Any, **kwargs: Any) -> None:
    """Mark a request as a deletion for `connect_for_deletion`."""
    token = _is_deleting.set(True)
    try:
        delete(driver, *args, **kwargs)
    finally:
        _is_deleting.reset(token)


def connect_for_deletion(connect: Function, driver: CephDriver, *args: Any, **kwargs: Any) -> Any:
    """Let Ceph accept the writes of a deletion on a full pool, because that is how a user frees space."""
    client, ioctx = connect(driver, *args, **kwargs)

    if _is_deleting.get():
        ioctx.set_osdmap_full_try()
        _create_trash(driver.rados, ioctx)

    return client, ioctx


def _create_trash(rados: Any, ioctx: Any) -> None:
    """Create the empty object that a pool gets at the first removal of an image, which a full pool would refuse."""
    with rados.WriteOpCtx() as operation:
        operation.new(rados.LIBRADOS_CREATE_IDEMPOTENT)
        nonblocking(ioctx).operate_write_op(operation, "rbd_trash", flags=_FULL_FORCE)
