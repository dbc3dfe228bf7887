"""Exit with the cause if a new Ceph key must not replace the running one.

Usage: check_key.py FIELD NEW RUNNING, where NEW and RUNNING are directories with `ceph.conf` and `keyring`.
"""

from __future__ import annotations

import sys
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING or __package__:
    from .faults import Fault
    from .monitor_ceph import KEY_REJECTED, connect
else:
    from faults import Fault
    from monitor_ceph import KEY_REJECTED, connect


def login_fault(field: str, directory: str) -> Fault | None:
    keyring = Path(directory, "keyring")
    user = keyring.read_text().partition("]")[0].removeprefix("[client.")
    try:
        with connect(user, field, f"{directory}/ceph.conf", keyring=str(keyring)):
            return None
    except Fault as fault:
        return fault


def main(field: str, new: str, running: str) -> str | None:
    """An outage proves nothing about either key, so the running one stays until Ceph responds."""
    fault = login_fault(field, new)
    if fault is None:
        return None
    previous = login_fault(field, running)
    return None if previous is not None and previous.reason == KEY_REJECTED else fault.message


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
