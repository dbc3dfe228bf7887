"""Run cinder-scheduler so that it survives a failover of the database or the broker."""

from __future__ import annotations

import sys
from importlib import import_module

if __name__ == "__main__":
    scheduler = import_module("cinder.cmd.scheduler")  # first, because it prepares the threading library

    # The manager reads options and object types while it is imported.
    scheduler.objects.register_all()
    scheduler.CONF(sys.argv[1:], project="cinder")
    manager = import_module("cinder.scheduler.manager").SchedulerManager
    import_module("broker_guards").guard_creation(manager, "scheduled_at")
    import_module("broker_guards").guard_broker()
    import_module("database_guards").guard_database()

    sys.argv[0] = "cinder-scheduler"  # the name in its log
    scheduler.main()
