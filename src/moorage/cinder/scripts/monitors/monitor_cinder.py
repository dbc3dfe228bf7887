"""Serve the inventory of the whole database. It runs beside the scheduler, so it needs no backend.

Usage: monitor_cinder.py HOST PORT CONFIG_FILE
"""

from __future__ import annotations

import os
import signal
import sys
from functools import partial

from . import monitor, monitor_inventory


def main(host: str, port: str, config_file: str) -> None:
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    down_after = monitor.service_down_time(monitor.read_config(config_file))
    inventory = monitor.watch_inventory(partial(monitor_inventory.of_cinder, down_after))

    monitor.listen(int(port), lambda _path: (True, {"host": host, **inventory()}))


if __name__ == "__main__":
    main(*sys.argv[1:])
