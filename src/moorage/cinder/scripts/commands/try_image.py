"""Exit with the cause if this image must not replace the running one. It only reads the database.

Usage: try_image.py CONFIG_FILE [NEED...], where each need is a key of DRIVERS, or the Ceph key type aes256k.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from importlib import import_module
from typing import Any, NamedTuple

from moorage.cinder.scripts.monitors.monitor_ceph import NEWER_IMAGE


class Driver(NamedTuple):
    """Cinder's Ceph drivers import without their libraries, so `modules` names those too."""

    modules: tuple[str, ...]
    programs: tuple[str, ...]


DRIVERS = {
    "RBD volume": Driver(("rados", "rbd", "cinder.volume.manager", "cinder.volume.drivers.rbd"), ("rbd", "qemu-img")),
    "NFS volume": Driver(("cinder.volume.manager", "cinder.volume.drivers.nfs"), ("mount.nfs", "qemu-img")),
    "RBD backup": Driver(("rados", "rbd", "cinder.backup.manager", "cinder.backup.drivers.ceph"), ("rbd",)),
    "NFS backup": Driver(("cinder.backup.manager", "cinder.backup.drivers.nfs"), ("mount.nfs",)),
}
_RPC_CLIENTS = {"scheduler": "SchedulerAPI", "volume": "VolumeAPI", "backup": "BackupAPI"}
_TOO_OLD = "use the later release, or restore a database backup of this one"


def driver_faults(name: str) -> Iterator[str]:
    try:
        for module in DRIVERS[name].modules:
            import_module(module)
    except ImportError as error:
        yield f"the {name} driver cannot be loaded: {error}"

    for program in DRIVERS[name].programs:
        if shutil.which(program) is None:
            yield f"the {name} driver needs the program {program}"


def key_faults(key_type: str) -> Iterator[str]:
    """Try the type, because distributions backport it to older versions."""
    tool = shutil.which("ceph-authtool")
    if tool is None:  # Cinder does not need it
        return

    argv = [tool, "--gen-print-key", "--key-type", key_type]
    if subprocess.run(argv, capture_output=True, check=False).returncode:  # noqa: S603 - fixed arguments
        yield f"its Ceph client cannot read the {key_type} keys in use; choose {NEWER_IMAGE}"


def scheduler_faults(conf: Any) -> Iterator[str]:
    """Import the scheduler's code, and yield a fault for the configured filters and weighers that the image lacks.

    The scheduler itself cannot be created, because it would query a schema that is not migrated yet.
    """
    import_module("cinder.scheduler.manager")
    import_module("cinder.scheduler.host_manager")  # registers the options
    import_class = import_module("oslo_utils.importutils").import_class
    import_class(conf.scheduler_driver)

    filter_handler = import_class("cinder.scheduler.filters.BackendFilterHandler")
    handlers = {
        "scheduler_default_filters": filter_handler("cinder.scheduler.filters"),
        "scheduler_default_weighers": import_class(conf.scheduler_weight_handler)("cinder.scheduler.weights"),
    }
    for option, handler in handlers.items():
        available = {plugin.__name__ for plugin in handler.get_all_classes()}
        if missing := [name for name in conf[option] if name not in available]:
            yield f"the image lacks {', '.join(missing)} of {option}"


def patch_faults() -> Iterator[str]:
    """Load the patches of every service, because a backend or a backup target can be attached later."""
    patches = import_module("moorage.cinder.scripts.patches.catalog")
    try:
        for service in patches.SERVICES:
            patches.apply(service)
    except patches.Mismatch as mismatch:
        yield str(mismatch)


def schema_faults(revisions: tuple[str, ...]) -> Iterator[str]:
    directory = next(iter(import_module("cinder.db.migrations").__path__))
    known = {script.revision for script in import_module("alembic.script").ScriptDirectory(directory).walk_revisions()}
    if unknown := sorted(set(revisions) - known):
        yield f"the schema has revision {unknown[0]}, which the image does not know; {_TOO_OLD}"


def version_faults(services: list[Any]) -> Iterator[str]:
    """Yield a fault for each RPC or object version in use that is newer than the image supports.

    Cinder addresses each type of service in the lowest version that one of that type has registered.
    """
    objects = import_module("cinder.objects.base").OBJ_VERSIONS.get_current()
    for name, client in _RPC_CLIENTS.items():
        rpc = getattr(import_module(f"cinder.{name}.rpcapi"), client).RPC_API_VERSION
        rows = [row for row in services if row["binary"] == f"cinder-{name}"]

        for kind, supported in (("RPC", rpc), ("object", objects)):
            registered = filter(None, (row[f"{kind.lower()}_current_version"] for row in rows))
            in_use = min(registered, key=_numbers, default=supported)
            if _numbers(in_use) > _numbers(supported):
                yield f"cinder-{name} uses {kind} version {in_use}, but the image has only {supported}; {_TOO_OLD}"


def _numbers(version: str) -> tuple[int, ...]:
    return tuple(map(int, version.split(".")))


def database_faults() -> Iterator[str]:
    sqlalchemy = import_module("sqlalchemy")
    with sqlalchemy.create_engine(os.environ["OS_DATABASE__CONNECTION"]).connect() as connection:
        revisions = import_module("alembic.migration").MigrationContext.configure(connection).get_current_heads()
        if not revisions:  # an empty database suits any image
            return
        services = list(connection.execute(sqlalchemy.text("SELECT * FROM services WHERE deleted = 0")).mappings())

    yield from schema_faults(revisions)
    yield from version_faults(services)


def faults(config_file: str, *needs: str) -> Iterator[str]:
    volume = import_module("cinder.cmd.volume")  # first, because it prepares the threading library
    volume.objects.register_all()
    volume.CONF(["--config-file", config_file], project="cinder")

    yield from database_faults()
    for name in needs:
        yield from driver_faults(name) if name in DRIVERS else key_faults(name)
    yield from scheduler_faults(volume.CONF)
    yield from patch_faults()


if __name__ == "__main__":
    sys.exit(next(faults(*sys.argv[1:]), None))
