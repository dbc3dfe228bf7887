"""Test new and running storage settings, and report both results in the exit code.

Usage: check_storage.py FIELD NEW RUNNING

NEW and RUNNING are JSON objects with one of these sets of keys:

    directory, user, pool             a Ceph pool; the directory has `ceph.conf` and `keyring`
    directory, share                  an NFS export that is mounted in the directory
    directory, share, options, uid    an NFS export to mount there, and the user that must be able to write
    refusal                           why the pod cannot reach this storage

If the new settings may lead to other storage, RUNNING also has `owner`: the backend's host, or `backups`.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import sys
from collections.abc import Iterator
from typing import Any

from moorage.cinder.scripts.monitors import monitor_ceph, monitor_nfs, stored_data
from moorage.cinder.scripts.monitors.faults import Facts, Fault, Full
from moorage.cinder.scripts.monitors.stored_data import Survey

from . import mount_nfs

_DIGITS = {
    "CephMonitorsUnreachable": 2,
    "CephOSDsUnreachable": 2,
    "NFSServerUnreachable": 2,
    monitor_ceph.KEY_REJECTED: 3,
}
"""The digit of `trial.results.Outcome` for each fault. Any other fault has 1."""
_STRANDS_DATA = 250


def connected(pool: argparse.Namespace) -> contextlib.AbstractContextManager[Any]:
    config = f"{pool.directory}/ceph.conf"
    return monitor_ceph.connect(pool.user, pool.field, config, keyring=f"{pool.directory}/keyring")


def check_pool(pool: argparse.Namespace) -> None:
    with connected(pool) as client:
        monitor_ceph.check_writable(client, pool)


@contextlib.contextmanager
def mounted(export: argparse.Namespace) -> Iterator[None]:
    """Mount the export and act as the service's user, unless the pod already has it."""
    if "options" not in export:
        yield
        return

    if error := mount_nfs.mount(export.share, export.directory, export.options):
        raise monitor_nfs.failed_mount(export.share, error)

    try:
        os.setegid(export.uid)
        os.seteuid(export.uid)
        yield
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
        else:
            with mounted(settings):
                monitor_nfs.check_nfs(settings)
    except Full:
        return None  # the service runs on full storage
    except Fault as fault:
        return fault
    return None


def survey(field: str, storage: Facts, owner: str, records: list[Facts]) -> Survey:
    """Look for the records' data. Storage that cannot be reached has none."""
    if "refusal" in storage:
        return Survey()

    settings = argparse.Namespace(**storage, field=field)
    try:
        if "pool" in storage:
            with connected(settings) as client:
                return stored_data.survey_pool(client, settings.pool, owner, records)

        with mounted(settings):
            return stored_data.survey_export(settings.share, settings.directory, owner, records)
    except Fault:
        return Survey()


def stranding(field: str, new: Facts, running: Facts, fault: Fault | None) -> str:
    """Describe the data that the new settings would leave behind, or return "". `fault` is that of their test."""
    owner = running.get("owner")
    if owner is None:
        return ""

    try:
        records = stored_data.read_records(owner)
    except Fault as unknown:
        return f"the number of {stored_data.noun(owner)} is unknown, because {unknown.message}"
    if not records:
        return ""

    left = f"{stored_data.counted(owner, records)} would stay behind on the previous storage"
    if fault:
        return f"{fault.message}, and {left}"

    before, after = (survey(field, storage, owner, records) for storage in (running, new))
    return "" if stored_data.keeps_data(before, after) else left


def digit_of(fault: Fault | None) -> int:
    return _DIGITS.get(fault.reason, 1) if fault else 0


def main(field: str, new: Facts, running: Facts) -> int:
    fault = fault_of(field, new)
    previous = fault and fault_of(field, running)

    # Failing settings may replace ones that fail too, so those must not strand anything either.
    may_roll_out = fault is None or previous is not None
    if may_roll_out and (left := stranding(field, new, running, fault)):
        print(left, file=sys.stderr)
        return _STRANDS_DATA
    if fault is None:
        return 0

    print(fault.message, file=sys.stderr)
    return 200 + 10 * digit_of(fault) + digit_of(previous)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], *map(json.loads, sys.argv[2:])))
