"""Run cinder-volume so that it copies whole volumes, frees the images of deleted ones, and reports to the audit."""

from __future__ import annotations

import sys
from importlib import import_module

if __name__ == "__main__":
    volume = import_module("cinder.cmd.volume")  # first, because it prepares the threading library

    # The driver reads options and object types while it is imported.
    volume.objects.register_all()
    volume.CONF(sys.argv[1:], project="cinder")
    manager = import_module("cinder.volume.manager").VolumeManager
    import_module("broker_guards").guard_first_report(manager)
    import_module("broker_guards").guard_creation(manager, "launched_at")
    import_module("broker_guards").guard_broker()
    import_module("database_guards").guard_database()
    import_module("size_guards").guard_volume_driver()
    import_module("clone_guards").guard_volume_driver()
    import_module("report_facts").report_facts()

    sys.argv[0] = "cinder-volume"  # the name in its log
    volume.main()
