"""Run cinder-backup so that backups and restores keep a volume's size, and the schedulers know its state."""

from __future__ import annotations

import sys
import time
from importlib import import_module
from typing import IO, Any

DRIVER_WAIT = 20
"""Seconds. The service then starts without its driver, and sends no heartbeat."""


def open_without_truncating(path: str, mode: str = "r") -> IO[Any]:
    """Cinder opens a volume with mode "wb", which is harmless on a block device but empties a file on NFS.

    It then skips zeros, and whatever lies beyond the backup. The volume would end after its last byte of data.
    """
    return open(path, "r+b" if mode == "wb" else mode)


def await_driver_at_start(manager: Any) -> None:
    """Cinder sets up its driver in the background, so its first report can tell the schedulers that it is down.

    They would fail every backup until the next report, although the service has a heartbeat.
    """
    start_setup = manager.setup_backup_backend

    def setup_backup_backend(self: Any, context: Any) -> None:
        start_setup(self, context)

        deadline = time.monotonic() + DRIVER_WAIT
        while not self.is_working() and time.monotonic() < deadline:
            time.sleep(0.1)

    manager.setup_backup_backend = setup_backup_backend


def report_stopped(conf: Any) -> None:
    """The schedulers ignore this service's heartbeat. They would keep sending it backups, which block their volumes."""
    import_module("cinder.rpc").init(conf)  # the service has closed its connection
    context = import_module("cinder.context").get_admin_context()
    scheduler = import_module("cinder.scheduler.rpcapi").SchedulerAPI()
    scheduler.update_service_capabilities(context, "backup", conf.host, {"backend_state": False}, None)


if __name__ == "__main__":
    backup = import_module("cinder.cmd.backup")  # first, because it prepares the threading library
    # The manager reads options and object types while it is imported.
    backup.objects.register_all()
    backup.CONF(sys.argv[1:], project="cinder")
    manager = import_module("cinder.backup.manager")
    vars(manager)["open"] = open_without_truncating
    await_driver_at_start(manager.BackupManager)
    import_module("broker_guards").guard_broker()
    import_module("database_guards").guard_database()
    import_module("size_guards").guard_backup_driver()
    sys.argv[0] = "cinder-backup"  # the name in its log
    try:
        backup.main()
    finally:
        try:
            report_stopped(backup.CONF)
        except Exception as error:  # noqa: BLE001 - it must not hide the service's own error
            print(f"cannot tell the schedulers that the service has stopped: {type(error).__name__}", file=sys.stderr)
