"""Build the monitor sidecar of a volume, backup or scheduler pod, and the probes that it answers."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from moorage.cinder.types.ceph import CephPool
from moorage.core.meta import JsonObject
from moorage.openstack.database.connection import connection_env
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.workloads.pods import SECURITY_CONTEXT, Volume, database_tls_volumes

from . import pods
from .baseline import Baseline

MOUNT_STATUS: Final = Volume("mount-status", "/run/nfs-mount", {"emptyDir": {}}, read_only=False)
MOUNT_ERROR: Final = f"{MOUNT_STATUS.path}/error"
"""The file in which the mount sidecar leaves its last error for the monitor."""
_SIDECAR_RESOURCES: Final = {
    "requests": {"cpu": "10m", "memory": "64Mi"},
    "limits": {"cpu": "250m", "memory": "256Mi"},
}


@dataclass(frozen=True, slots=True)
class Export:
    """An NFS export as `server:path`, and the directory in which the pod has it mounted."""

    share: str
    directory: str


def service_probes(stale: int) -> JsonObject:
    """The probes of the service's own container. `stale` is the silence in seconds after which it is restarted."""
    return {
        "readinessProbe": _probe("/ready", periodSeconds=2, failureThreshold=2),
        # The delay gives a restarted service time for its first heartbeat.
        "livenessProbe": _probe("/live", initialDelaySeconds=stale, periodSeconds=10, failureThreshold=6),
    }


def _probe(path: str, **timing: int) -> JsonObject:
    return {"httpGet": {"path": path, "port": pods.MONITOR_PORT}, "timeoutSeconds": 5, **timing}


def sidecar(name: str, image: str, command: Sequence[str], mounts: Sequence[JsonObject]) -> JsonObject:
    return {
        "name": name,
        "image": image,
        "restartPolicy": "Always",
        "command": list(command),
        "resources": _SIDECAR_RESOURCES,
        "securityContext": SECURITY_CONTEXT,
        "terminationMessagePolicy": "FallbackToLogsOnError",
        "volumeMounts": [{"name": "scripts", "mountPath": pods.SCRIPTS_DIR, "readOnly": True}, *mounts],
    }


def monitor_container(
    instance: ServiceInstance,
    baseline: Baseline,
    host: str,
    storage: CephPool | Export,
    stale: int,
    volumes: Sequence[Volume] = (),
    *,
    binary: str | None = None,
    field: str | None = None,
) -> JsonObject:
    """Build the sidecar that watches the service registered as `host`.

    Args:
        volumes: the pod's volumes that the storage check needs, such as /etc/ceph.
        binary: the service, unless it is cinder-volume.
        field: the path of the storage's settings for messages, unless it is spec.rbd or spec.nfs.
    """
    options = {"host": host, "port": pods.MONITOR_PORT, "config": pods.CONFIG_FILE, "restart-after": stale}
    if isinstance(storage, Export):
        type_ = "NFS"
        options |= {"share": storage.share, "directory": storage.directory, "mount-error": MOUNT_ERROR}
    else:
        type_ = "RBD"
        options |= {"cluster": storage.cluster_name, "user": storage.user, "pool": storage.pool}
    options |= {"binary": binary, "field": field}
    arguments = [f"--{name}={value}" for name, value in options.items() if value is not None]
    command = pods.script("monitor.py", type_, *arguments)
    transport = [item for item in pods.credentials_env(instance) if item["name"] == "OS_DEFAULT__TRANSPORT_URL"]
    return {
        **_monitor(instance, baseline, command, volumes, transport),
        # Holds back the service until the storage works, however long that takes.
        "startupProbe": _probe("/storage", periodSeconds=2, failureThreshold=2**31 - 1),
    }


def scheduler_monitor(instance: ServiceInstance, baseline: Baseline) -> JsonObject:
    """Build the sidecar that reads the whole database. It has no probes, so the scheduler never waits for it."""
    command = pods.script("monitor_cinder.py", instance.name, str(pods.MONITOR_PORT), pods.CONFIG_FILE)
    return _monitor(instance, baseline, command)


def _monitor(
    instance: ServiceInstance,
    baseline: Baseline,
    command: Sequence[str],
    volumes: Sequence[Volume] = (),
    env: Sequence[JsonObject] = (),
) -> JsonObject:
    shared = [volume for volume in pods.volumes(baseline) if volume.name not in ("scripts", "state")]
    mounts = [volume.mount for volume in (*shared, *database_tls_volumes(instance), *volumes)]
    return {
        **sidecar("monitor", instance.image.reference, command, mounts),
        "env": [pods.POD_IP, connection_env(instance), *env],
        "ports": [{"name": "monitor", "containerPort": pods.MONITOR_PORT, "protocol": "TCP"}],
    }
