"""Render the backup service. It reads volumes straight from their backends, so it needs all keyrings and exports."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final

from moorage.cinder import ceph
from moorage.cinder.catalog import option_types
from moorage.cinder.service.connections.credentials import Secrets
from moorage.cinder.service.storage.access import MountedFiles, storage_access
from moorage.cinder.service.storage.attached import AttachedBackend
from moorage.cinder.service.storage.backup_target import BackupTarget
from moorage.cinder.types.service import GROUP, Cinder
from moorage.cinder.workload import concurrency, exports, pods
from moorage.cinder.workload.baseline import Baseline
from moorage.cinder.workload.monitor import Export, monitor_container, service_probes
from moorage.cinder.workload.names import BACKUP
from moorage.core.exclusive_pods import add_exclusion
from moorage.core.meta import JsonObject
from moorage.core.outcome import Stalled
from moorage.core.secret_data import SecretFault
from moorage.openstack.config.options import unreadable
from moorage.openstack.workloads.pods import secret_volume
from moorage.render.bundle import Bundle
from moorage.render.ini import UnsafeValue, render_ini

_CONFIG_DIR: Final = "/etc/cinder/backup.conf.d"
CONFIG_FILE: Final = "backup.conf"
CEPH_PREFIX: Final = "ceph-"
TARGET_ANNOTATION: Final = f"{GROUP}/backup-target"
"""Names the target of the Deployment, to distinguish an edit of it from a replacement."""
_REPORT_SOON: Final = {
    "backup_driver_stats_polling_interval": "10",
    "periodic_fuzzy_delay": "0",
    "periodic_interval": "2",
}
"""The service's first report to the scheduler says that it is down, so the second must follow soon."""


@dataclass(frozen=True, slots=True)
class BackupFiles:
    """The backup pod's files.

    Args:
        conflicts: a message for each backend whose keyring had to be left out.
        shares: the exports of the NFS backends.
    """

    bundle: Bundle = field(repr=False)
    conflicts: tuple[str, ...]
    target: BackupTarget
    shares: tuple[str, ...] = ()


def backup_files(
    cinder: Cinder,
    target: BackupTarget,
    backends: Iterable[AttachedBackend],
    mounted: MountedFiles,
    secrets: Secrets,
    keyring: str | None = None,
) -> BackupFiles | SecretFault | Stalled:
    """Render the files, or return why the running service must stay as it is. `keyring` replaces the declared key."""
    if faults := unreadable(option_types(cinder), "DEFAULT", target.extra, {}):
        listed = (
            f"spec.extraOptions[{key}]: Cinder cannot read this value; write {why}" for key, why in faults.items()
        )
        return Stalled("ConfigError", "; ".join(listed))

    defaults = _REPORT_SOON | concurrency.backup_defaults(cinder, target.all_options)
    try:
        files = {CONFIG_FILE: render_ini({"DEFAULT": defaults | target.all_options})}
    except UnsafeValue as error:
        return Stalled("ConfigError", str(error))

    own = {}
    if pool := target.pool:
        if keyring is None:
            key = ceph.read_key(secrets.get(pool.key_secret_ref.name), pool.key_secret_ref.name)
            if isinstance(key, SecretFault):
                return SecretFault(f"{target.path}.keySecretRef: {key}", missing=key.missing)
            keyring = ceph.keyring_file(pool.user, key)

        files[CEPH_PREFIX + ceph.config_name(pool)] = ceph.config_file(pool)
        own[ceph.keyring_name(pool.cluster_name, pool.user)] = keyring

    access = storage_access(backends, mounted, own)
    files |= {CEPH_PREFIX + name: text for name, text in access.keyrings.items()}
    if access.exports:
        files[exports.LIST_KEY] = access.export_list

    bundle = Bundle(f"{cinder.metadata.name}-{BACKUP}", {name: text.encode() for name, text in files.items()})
    return BackupFiles(bundle, access.conflict_messages("cannot be backed up"), target, tuple(access.exports))


def backup_deployment(
    cinder: Cinder, baseline: Baseline, files: BackupFiles, host_mounts: Mapping[str, str] | None = None
) -> JsonObject:
    """Build the Deployment.

    In one-machine mode, `host_mounts` has the directory of each export that the host mounts.
    """
    instance = cinder.instance
    settings = pods.with_defaults(cinder.spec.backup.deployment, copies_data=True)
    secret = files.bundle.name
    target = files.target
    stale = cinder.spec.volume.heartbeat_stale_seconds

    ceph_files = {key.removeprefix(CEPH_PREFIX): key for key in files.bundle.data if key.startswith(CEPH_PREFIX)}
    keyrings = [secret_volume("ceph", ceph.CONFIG_DIR, secret, ceph_files)] if ceph_files else []
    volumes = (secret_volume(BACKUP, _CONFIG_DIR, secret, {CONFIG_FILE: CONFIG_FILE}), *keyrings)

    container = pods.rpc_container(instance, baseline, settings, "cinder-backup", [f"{_CONFIG_DIR}/{CONFIG_FILE}"])
    container["command"][:1] = pods.script("run_backup.py")
    container["env"] += [ceph.CONNECT_TIMEOUT, *concurrency.backup_env(target.all_options)]
    container |= service_probes(stale)
    container["readinessProbe"]["successThreshold"] = 4  # long enough for the second report to the scheduler

    template = pods.service_template(instance, baseline, settings, BACKUP, container, volumes)
    pods.mount_sudo(template)

    nfs = target.nfs
    storage = Export(nfs.share, exports.mount_point(nfs.share)) if nfs else target.pool
    assert storage is not None
    keys = [] if nfs else keyrings
    monitor = monitor_container(
        instance, baseline, instance.name, storage, stale, keys, binary="cinder-backup", field=target.path
    )
    if (resources := cinder.spec.volume.sidecar_resources) is not None:
        monitor["resources"] = resources.to_wire()

    shares = {*files.shares, *([nfs.share] if nfs else [])}
    if host_mounts is not None:
        exports.add_host_mounts(template, monitor, {share: host_mounts[share] for share in shares & set(host_mounts)})
    elif shares:
        exports.add_mount_sidecar(template, monitor, nfs, secret if files.shares else None)
    template["spec"]["initContainers"].append(monitor)

    add_exclusion(template["spec"], instance.selector(BACKUP))  # a starting service fails its host's running backups

    manifest = pods.deployment(instance, baseline, template, BACKUP)
    manifest["metadata"]["annotations"][TARGET_ANNOTATION] = target.name
    return manifest


def backup_secret(deployment: JsonObject | None) -> str:
    """The name of the Secret that the Deployment mounts, or ""."""
    volumes = deployment["spec"]["template"]["spec"].get("volumes") or () if deployment else ()
    return next((volume.get("secret", {}).get("secretName", "") for volume in volumes if volume["name"] == BACKUP), "")
