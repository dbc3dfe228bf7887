"""Bundle the scripts that a Cinder's pods mount."""

from __future__ import annotations

from functools import cache
from importlib.resources import files
from typing import Final

from moorage.cinder.types.service import Cinder
from moorage.render.bundle import Bundle

FILTER_SCRIPT: Final = "install_filter.py"
_SCRIPTS: Final = (
    "backup_refusals.py",
    "broker_guards.py",
    "broker_probe.py",
    "ceph_backups.py",
    "check_broker.py",
    "check_storage.py",
    "clone_guards.py",
    "database_guards.py",
    "deletion_guards.py",
    "faults.py",
    "format_guards.py",
    "keep_services.py",
    "memory_guards.py",
    "monitor.py",
    "monitor_broker.py",
    "monitor_ceph.py",
    "monitor_cinder.py",
    "monitor_database.py",
    "monitor_inventory.py",
    "monitor_moves.py",
    "monitor_nfs.py",
    "mount_nfs.py",
    "move_volumes.py",
    "nfs_backups.py",
    "patches.py",
    "patching.py",
    "pool_guards.py",
    "register.py",
    "remove_service.py",
    "report_backups.py",
    "report_facts.py",
    "request_guards.py",
    "restore_checks.py",
    "run_api.py",
    "run_backup.py",
    "run_scheduler.py",
    "run_volume.py",
    "service_guards.py",
    "size_guards.py",
    "sudo",
    "try_broker.py",
    "try_identity.py",
    "try_image.py",
)


@cache
def script_files(*optional: str) -> dict[str, bytes]:
    return {name: files("moorage.cinder.scripts").joinpath(name).read_bytes() for name in (*_SCRIPTS, *optional)}


def scripts_bundle(cinder: Cinder) -> Bundle:
    scripts = script_files(FILTER_SCRIPT) if cinder.spec.delegation else script_files()
    return Bundle(f"{cinder.metadata.name}-scripts", scripts)
