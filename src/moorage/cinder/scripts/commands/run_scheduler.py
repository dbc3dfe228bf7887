"""Run cinder-scheduler with Moorage's patches."""

from __future__ import annotations

import sys
from importlib import import_module

if __name__ == "__main__":
    scheduler = import_module("cinder.cmd.scheduler")  # first, because it prepares the threading library
    import_module("moorage.cinder.scripts.patches.catalog").prepare("scheduler")

    sys.argv[0] = "cinder-scheduler"  # the name in its log
    scheduler.main()
