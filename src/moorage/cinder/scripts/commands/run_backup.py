"""Run cinder-backup with Moorage's patches, and report its stop to the schedulers."""

from __future__ import annotations

import sys
from importlib import import_module
from typing import Any


def report_stopped(conf: Any) -> None:
    """Report to the schedulers that this backup service is down.

    They ignore this service's heartbeat, so they would keep sending it backups, which block their volumes.
    """
    import_module("cinder.rpc").init(conf)  # the service has closed its connection
    context = import_module("cinder.context").get_admin_context()
    scheduler = import_module("cinder.scheduler.rpcapi").SchedulerAPI()
    scheduler.update_service_capabilities(context, "backup", conf.host, {"backend_state": False}, None)


if __name__ == "__main__":
    backup = import_module("cinder.cmd.backup")  # first, because it prepares the threading library
    import_module("moorage.cinder.scripts.patches.catalog").prepare("backup")

    sys.argv[0] = "cinder-backup"  # the name in its log
    try:
        backup.main()
    finally:
        try:
            report_stopped(backup.CONF)
        except Exception as error:  # noqa: BLE001 - it must not hide the service's own error
            print(f"cannot tell the schedulers that the service has stopped: {type(error).__name__}", file=sys.stderr)
