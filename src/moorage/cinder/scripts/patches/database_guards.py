"""Follow a database failover or switchover, and repeat the transaction that it interrupts.

A service acknowledges a message before it handles it, so one failed query would leave a volume in `creating` forever.
"""

from __future__ import annotations

import functools
import inspect
import logging
import threading
import time
from collections.abc import Callable
from importlib import import_module
from typing import Any

from .patching import find

READ_ONLY = 1290
"""The error with which a read-only server refuses a write."""
ATTEMPTS = 20
PAUSE = 1
IDEMPOTENT = (
    "backup_update", "reservation_commit", "reservation_rollback", "snapshot_update", "volume_update",
    "worker_destroy", "worker_update",
)  # fmt: skip
"""Only these are repeated after a COMMIT, which may have taken effect although its response was lost."""
_thread = threading.local()


def mark_read_only_as_lost(context: Any) -> None:
    """Handle an error of SQLAlchemy. A lost connection makes it replace the whole pool."""
    if context.original_exception.args[:1] == (READ_ONLY,):
        context.is_disconnect = True


def leave_read_only_servers() -> None:
    """Reconnect when the server refuses a write. After a switchover, the old primary keeps its connections open."""
    sqlalchemy = import_module("sqlalchemy")
    sqlalchemy.event.listen(sqlalchemy.engine.Engine, "handle_error", mark_read_only_as_lost)


def _commits() -> int:
    return getattr(_thread, "commits", 0)


def count_commit(_connection: Any) -> None:
    _thread.commits = _commits() + 1


def _copied(value: Any) -> Any:
    """Return a shallow copy of a plain dict, and any other value as it is.

    Cinder's functions remove keys from their arguments.
    """
    return dict(value) if type(value) is dict else value


def retrying(name: str, function: Callable[..., Any], *errors: type[Exception]) -> Callable[..., Any]:
    @functools.wraps(function)
    def call(context: Any, *args: Any, **kwargs: Any) -> Any:
        if hasattr(context, "transaction_ctx"):  # only a whole transaction can be repeated
            return function(context, *args, **kwargs)

        for _ in range(ATTEMPTS - 1):
            commits = _commits()
            try:
                return function(context, *map(_copied, args), **{key: _copied(item) for key, item in kwargs.items()})
            except errors:
                is_uncertain = _commits() != commits
                if is_uncertain and name not in IDEMPOTENT:
                    raise
                if is_uncertain and name == "worker_update":
                    kwargs.pop("filters", None)  # they matched, but no longer do if the update took effect

            logging.getLogger("cinder.db").warning("A transaction was interrupted; repeating %s", name)
            time.sleep(PAUSE)

        return function(context, *args, **kwargs)

    return call


def repeat_transactions() -> None:
    api = find("cinder.db.api")
    if not hasattr(api, "main_context_manager"):  # earlier releases only forward the calls there
        api = find("cinder.db.sqlalchemy.api")

    for name in IDEMPOTENT:  # the loop below would skip functions that have moved to another module
        find(f"{api.__name__}:{name}")

    sqlalchemy = import_module("sqlalchemy")
    sqlalchemy.event.listen(sqlalchemy.engine.Engine, "commit", count_commit)

    # Galera reports a deadlock when a member leaves the cluster, or two members briefly take writes.
    errors = import_module("oslo_db.exception")
    for name, function in inspect.getmembers(api, inspect.isfunction):
        if not name.startswith("_") and next(iter(inspect.signature(function).parameters), "") == "context":
            setattr(api, name, retrying(name, function, errors.DBConnectionError, errors.DBDeadlock))
