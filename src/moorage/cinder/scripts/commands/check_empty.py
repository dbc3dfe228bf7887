"""Succeed only if Cinder's database has no volumes on a backend, or no backups.

Usage: check_empty.py HOST|backups
"""

from __future__ import annotations

import sys

from moorage.cinder.scripts.monitors import stored_data
from moorage.cinder.scripts.monitors.faults import Fault


def main(owner: str) -> int:
    try:
        records = stored_data.read_records(owner)
    except Fault as fault:
        print(f"their number is unknown, because {fault.message}", file=sys.stderr)
        return 1

    if records:
        print(f"Cinder has {stored_data.counted(owner, records)} there", file=sys.stderr)
    return 1 if records else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
