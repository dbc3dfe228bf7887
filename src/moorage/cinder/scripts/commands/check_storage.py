"""Test new and running storage settings, and report both results in the exit code.

Usage: check_storage.py FIELD NEW RUNNING

NEW and RUNNING are JSON objects with one of these sets of keys:

    directory, user, pool             a Ceph pool; the directory has `ceph.conf` and `keyring`
    directory, share                  an NFS export that is mounted in the directory
    directory, share, options, uid    an NFS export to mount there, and the user that must be able to write
    refusal                           why the pod cannot have this export
"""

from __future__ import annotations

import argparse
import json
import os
import sys

from moorage.cinder.scripts.monitors import monitor_ceph, monitor_nfs
from moorage.cinder.scripts.monitors.faults import Facts, Fault, Full

from . import mount_nfs

_DIGITS = {
    "CephMonitorsUnreachable": 2,
    "CephOSDsUnreachable": 2,
    "NFSServerUnreachable": 2,
    monitor_ceph.KEY_REJECTED: 3,
}
"""The digit of `trial.results.Outcome` for each fault. Any other fault has 1."""


def check_pool(pool: argparse.Namespace) -> None:
    config = f"{pool.directory}/ceph.conf"
    with monitor_ceph.connect(pool.user, pool.field, config, keyring=f"{pool.directory}/keyring") as client:
        monitor_ceph.check_writable(client, pool)


def mount_and_check(export: argparse.Namespace) -> None:
    if error := mount_nfs.mount(export.share, export.directory, export.options):
        raise monitor_nfs.failed_mount(export.share, error)

    try:
        os.setegid(export.uid)
        os.seteuid(export.uid)
        monitor_nfs.check_nfs(export)
    finally:
        os.seteuid(os.getuid())
        os.setegid(os.getgid())
        mount_nfs.unmount(export.directory)


def fault_of(field: str, storage: Facts) -> Fault | None:
    if "refusal" in storage:
        return Fault("MountRefused", storage["refusal"])

    settings = argparse.Namespace(**storage, field=field, mount_error=os.devnull)
    try:
        if "pool" in storage:
            check_pool(settings)
        elif "options" in storage:
            mount_and_check(settings)
        else:
            monitor_nfs.check_nfs(settings)
    except Full:
        return None  # the service runs on full storage
    except Fault as fault:
        return fault
    return None


def digit_of(fault: Fault | None) -> int:
    return _DIGITS.get(fault.reason, 1) if fault else 0


def main(field: str, new: Facts, running: Facts) -> int:
    fault = fault_of(field, new)
    if fault is None:
        return 0

    previous = fault_of(field, running)
    print(fault.message, file=sys.stderr)
    return 200 + 10 * digit_of(fault) + digit_of(previous)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], *map(json.loads, sys.argv[2:])))
