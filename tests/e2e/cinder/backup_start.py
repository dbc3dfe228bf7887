"""Runs in the Cinder image: start the backup manager, and print the state in its first report to the schedulers."""

import threading
from unittest import mock

from in_image import report

from cinder import objects
from moorage.cinder.scripts.patches import service_guards


def first_report(manager_class, *, driver_works):
    """The driver's setup ends only once the manager waits for it, or has reported."""
    may_finish = threading.Event()

    def check():
        may_finish.wait()
        if not driver_works:
            raise OSError

    manager = object.__new__(manager_class)
    manager.service = lambda context: mock.Mock(check_for_setup_error=check)
    manager.is_initialized = False
    manager.host = manager.az = manager.driver_name = "backup"
    for name in ("_cleanup_incomplete_backup_operations", "_add_to_threadpool", "_publish_service_capabilities"):
        setattr(manager, name, mock.Mock())

    def is_working():
        state = manager.is_initialized
        may_finish.set()
        return state

    manager.is_working = is_working
    with mock.patch.object(objects.BackupList, "get_all_by_host"):
        manager.init_host()
    return manager.last_capabilities["backend_state"]


def outcomes():
    from cinder.backup.manager import BackupManager

    yield "slow driver", first_report(BackupManager, driver_works=True)

    service_guards.DRIVER_WAIT = 0.2
    yield "broken driver", first_report(BackupManager, driver_works=False)


report(outcomes)
