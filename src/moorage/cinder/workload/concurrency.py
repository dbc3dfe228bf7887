"""Fit the number of concurrent backups, restores and image conversions to their container's memory limit.

The figures are in MiB. They leave a margin above the peaks in test_memory.py and test_guards.py of tests/e2e/cinder.
"""

import math
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from moorage.cinder.scripts.patches.memory_guards import CONVERSIONS_VARIABLE, DEFAULT_CONVERSIONS
from moorage.cinder.types.service import Cinder
from moorage.core.meta import JsonObject
from moorage.openstack.config.options import normalized
from moorage.openstack.types import Deployment
from moorage.openstack.validation import memory_limit_mib

from .pods import with_defaults

MIB: Final = 2**20
_BACKUP_PROCESS: Final = 280
_VOLUME_SERVICE: Final = 380
_CONVERSION: Final = 130
_CEPH_CONNECTIONS: Final = 40
_RBD_PIPE: Final = 160
"""Between two RBD images, `rbd export-diff` and `rbd import-diff` copy the data, whatever the size of a chunk."""

_OPERATIONS: Final = "backup_max_operations"
_CHUNK_SIZE: Final = "backup_ceph_chunk_size"
_FILE_SIZE: Final = "backup_file_size"
_DEFAULT_CHUNK_SIZE: Final = 32 * MIB
_CINDERS_OPERATIONS: Final = 15
_CINDERS_REQUESTS: Final = 64
"""The requests that a service handles at once if nothing else limits them."""


class _Budget(NamedTuple):
    limit: float
    idle: int
    per_operation: int

    def needed_for(self, operations: int) -> int:
        return self.idle + operations * self.per_operation

    def fitting(self, most: int) -> int:
        """Return how many operations, up to `most`, fit into the memory limit.

        At least one operation runs, even if it may not fit.
        """
        return max((count for count in range(1, most + 1) if self.needed_for(count) <= self.limit), default=1)


def backup_defaults(cinder: Cinder, target_options: Mapping[str, str]) -> dict[str, str]:
    """Return the options that keep the backup service within its limit, except those that the user has set."""
    declared = _declared(cinder, target_options)

    defaults = {_OPERATIONS: _backup_budget(cinder, declared).fitting(_CINDERS_OPERATIONS)}
    if not _is_nfs(declared):
        defaults[_CHUNK_SIZE] = _DEFAULT_CHUNK_SIZE
    return {name: str(value) for name, value in defaults.items() if name not in declared}


def backup_env(target_options: Mapping[str, str]) -> list[JsonObject]:
    """Return the environment that has glibc release large buffers at once, if the backup target is on NFS.

    Otherwise each of Cinder's threads keeps the buffers of its compression.
    """
    return [{"name": "MALLOC_MMAP_THRESHOLD_", "value": str(MIB)}] if _is_nfs(target_options) else []


def backup_warnings(cinder: Cinder, target_options: Mapping[str, str]) -> Iterator[str]:
    declared = _declared(cinder, target_options)
    budget = _backup_budget(cinder, declared)
    operations = _number(declared, _OPERATIONS, 1) or _CINDERS_REQUESTS  # 0 means unlimited

    if budget.needed_for(1) > budget.limit:
        size = "the target's fileSize" if _is_nfs(declared) else _CHUNK_SIZE
        yield _warning("backup", "one backup or restore", budget.needed_for(1)) + f", or lower {size} or backup_workers"
    elif budget.needed_for(operations) > budget.limit:
        work = f"{operations} backups or restores at once"
        yield _warning("backup", work, budget.needed_for(operations)) + f", or remove the option {_OPERATIONS}"


def conversions_env(cinder: Cinder) -> list[JsonObject]:
    conversions = _volume_budget(cinder).fitting(_CINDERS_REQUESTS)
    return [] if conversions == DEFAULT_CONVERSIONS else [{"name": CONVERSIONS_VARIABLE, "value": str(conversions)}]


def conversion_warnings(cinder: Cinder) -> Iterator[str]:
    budget = _volume_budget(cinder)
    if budget.needed_for(1) > budget.limit:
        yield _warning("volume", "one image conversion", budget.needed_for(1))


def _warning(component: str, work: str, needed: int) -> str:
    return (
        f"spec.{component}.deployment.resources.limits.memory: the {component} service needs up to {needed}Mi for"
        f" {work}, and would be OOMKilled; raise the limit"
    )


def _volume_budget(cinder: Cinder) -> _Budget:
    return _Budget(_limit(cinder.spec.volume.deployment), _VOLUME_SERVICE, _CONVERSION)


def _backup_budget(cinder: Cinder, options: Mapping[str, str]) -> _Budget:
    if _is_nfs(options):
        # The previous chunk, the next one, and two buffers while that is read or compressed.
        per_operation = _CEPH_CONNECTIONS + 4 * _number(options, _FILE_SIZE, 0) // MIB
    else:
        chunks = 3 * _number(options, _CHUNK_SIZE, _DEFAULT_CHUNK_SIZE) // MIB
        per_operation = max(_CEPH_CONNECTIONS + chunks, _RBD_PIPE)

    idle = _BACKUP_PROCESS * _number(options, "backup_workers", 1)
    return _Budget(_limit(cinder.spec.backup.deployment), idle, per_operation)


def _is_nfs(options: Mapping[str, str]) -> bool:
    return options["backup_driver"].endswith("NFSBackupDriver")


def _declared(cinder: Cinder, target_options: Mapping[str, str]) -> dict[str, str]:
    return {**normalized(cinder.spec.extra_config or {}).get("DEFAULT", {}), **target_options}


def _limit(declared: Deployment | None) -> float:
    return memory_limit_mib(with_defaults(declared)) or math.inf


def _number(options: Mapping[str, str], name: str, default: int) -> int:
    try:
        return int(options.get(name, default))
    except ValueError:  # admission reports it
        return default
