"""Exit with the cause if the backup service cannot use its Ceph pool."""

from __future__ import annotations

import argparse
import sys

if __name__ == "__main__":
    from faults import Fault, Full  # type: ignore[import-not-found]  # next to this script
    from monitor_ceph import check_rbd  # type: ignore[import-not-found]

    parser = argparse.ArgumentParser()
    for name in ("cluster", "user", "pool"):
        parser.add_argument(f"--{name}", required=True)
    parser.add_argument("--field", default="spec.backup.ceph")
    try:
        check_rbd(parser.parse_args())
    except Full:
        pass
    except Fault as fault:
        sys.exit(fault.message)
