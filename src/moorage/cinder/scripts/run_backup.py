"""Run cinder-backup so that backups and restores keep a volume's size, and a stopped service counts as down."""

from __future__ import annotations

import sys
from importlib import import_module
from typing import IO, Any


def open_without_truncating(path: str, mode: str = "r") -> IO[Any]:
    """Cinder opens a volume with mode "wb", which is harmless on a block device but empties a file on NFS.

    It then skips zeros, and whatever lies beyond the backup. The volume would end after its last byte of data.
    """
    return open(path, "r+b" if mode == "wb" else mode)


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
    vars(import_module("cinder.backup.manager"))["open"] = open_without_truncating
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
