"""Exit with 0 if a process of this container is connected to one of the given TCP ports.

The scheduler and the backup service have no port of their own. They connect to the broker once they have started.
"""

from __future__ import annotations

import glob
import os
import sys

ESTABLISHED = "01"


def own_sockets() -> set[str]:
    found = set()
    for path in glob.glob("/proc/[0-9]*/fd/*"):
        try:
            found.add(os.readlink(path))
        except OSError:
            continue
    return found


def is_connected(ports: set[int]) -> bool:
    sockets = own_sockets()
    for table in glob.glob("/proc/net/tcp*"):
        with open(table) as rows:
            for _, _, remote, state, *rest in map(str.split, rows):
                if state == ESTABLISHED and int(remote[-4:], 16) in ports and f"socket:[{rest[5]}]" in sockets:
                    return True
    return False


if __name__ == "__main__":
    sys.exit(0 if is_connected(set(map(int, sys.argv[1:]))) else "not connected to the broker")
