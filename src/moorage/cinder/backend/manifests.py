"""Build a backend's projection Secret, volume Deployment and removal Job. The Cinder owns all of them."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from typing import Final

from moorage.cinder import ceph
from moorage.cinder.types.backend import CinderBackend, Nfs
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload import names, pods
from moorage.cinder.workload.baseline import Baseline
from moorage.core.meta import JsonObject
from moorage.openstack.database import connection_env
from moorage.openstack.kinds import JOB
from moorage.openstack.pods import SECURITY_CONTEXT, TMP, Volume, config_volume, database_tls_volumes, secret_volume
from moorage.openstack.profile import ServiceInstance
from moorage.render.bundle import Bundle

from .render import BACKEND_DIR, MOUNT_BASE, OVERLAY_DIR

BACKEND_VOLUME: Final = "backend"
_MOUNT_STATUS: Final = Volume("mount-status", "/run/nfs-mount", {"emptyDir": {}}, read_only=False)
_MOUNT_ERROR: Final = f"{_MOUNT_STATUS.path}/error"
_MOUNTS: Final = Volume("mounts", MOUNT_BASE, {"emptyDir": {"medium": "Memory"}}, read_only=False)
"""Holds the mount point. It must be a tmpfs: if a killed sidecar leaves the export mounted, the kubelet would empty an
ordinary emptyDir recursively, volumes included. A tmpfs it first unmounts, which fails while the export is mounted."""
_SIDECAR_RESOURCES: Final = {
    "requests": {"cpu": "10m", "memory": "64Mi"},
    "limits": {"cpu": "250m", "memory": "256Mi"},
}
_STABLE_USER: Final = "moorage.internal/stable-user"
"""Makes the one-machine node run every generation of a pod as the same host user."""


def labels(cinder: Cinder, backend: CinderBackend, component: str) -> dict[str, str]:
    return {**cinder.instance.selector(component), names.BACKEND_LABEL: names.bounded(backend.metadata.name)}


def projection_secret(cinder: Cinder, backend: CinderBackend, files: Bundle) -> JsonObject:
    marks = {**cinder.instance.labels, **labels(cinder, backend, names.VOLUME)}
    return files.secret(cinder.metadata.namespace, cinder.ref, marks)


def mount_point(nfs: Nfs) -> str:
    """The directory in which the driver expects the export. It skips its own mount if one is there."""
    return f"{MOUNT_BASE}/{hashlib.md5(nfs.share.encode(), usedforsecurity=False).hexdigest()}"


def volume_deployment(
    cinder: Cinder, backend: CinderBackend, baseline: Baseline, secret: str, host_mount: str | None = None
) -> JsonObject:
    """Build the Deployment. `host_mount` is a directory in which the host has already mounted the NFS export."""
    instance = pods.instance_of(cinder, baseline)
    settings = pods.with_defaults(cinder.spec.volume.deployment, copies_data=True)
    files = (f"{BACKEND_DIR}/backend.conf", f"{OVERLAY_DIR}/volume.conf")
    container = pods.rpc_container(instance, baseline, settings, "cinder-volume", files)
    container["readinessProbe"] = _monitor_probe("/ready", periodSeconds=2, failureThreshold=2)
    stale = cinder.spec.volume.heartbeat_stale_seconds
    # The delay gives a restarted service time for its first heartbeat.
    container["livenessProbe"] = _monitor_probe(
        "/live", initialDelaySeconds=stale, periodSeconds=10, failureThreshold=6
    )
    volumes = _file_volumes(backend, secret)
    template = pods.service_template(instance, baseline, settings, names.VOLUME, container, volumes)
    pods.mount_sudo(template)
    monitor = _monitor(instance, backend, baseline, stale, [volume for volume in volumes if volume.name == "ceph"])
    if (resources := cinder.spec.volume.sidecar_resources) is not None:
        monitor["resources"] = resources.to_wire()
    if backend.spec.type == "NFS" and backend.spec.nfs is not None:
        _add_export(template, monitor, backend.spec.nfs, host_mount)
    template["spec"]["initContainers"].append(monitor)
    selector = labels(cinder, backend, names.VOLUME)
    template["metadata"]["labels"] |= selector
    manifest = pods.deployment(instance, baseline, template, names.VOLUME)
    manifest["spec"]["selector"] = {"matchLabels": selector}
    manifest["metadata"]["labels"] |= selector
    manifest["metadata"]["name"] = names.volume_deployment(instance.name, backend.metadata.name)
    return manifest


def _file_volumes(backend: CinderBackend, secret: str) -> list[Volume]:
    spec = backend.spec
    shares = {f"{backend.metadata.name}.shares": "shares"} if spec.type == "NFS" else {}
    volumes = [
        secret_volume(BACKEND_VOLUME, BACKEND_DIR, secret, {"backend.conf": "backend.conf", **shares}),
        secret_volume("overlay", OVERLAY_DIR, secret, {"volume.conf": "volume.conf"}),
    ]
    if spec.type == "RBD" and (rbd := spec.rbd) is not None:
        files = {ceph.config_name(rbd): "ceph.conf", ceph.keyring_name(rbd.cluster_name, rbd.user): "keyring"}
        volumes.append(secret_volume("ceph", ceph.CONFIG_DIR, secret, files))
    return volumes


def _monitor_probe(path: str, **timing: int) -> JsonObject:
    return {"httpGet": {"path": path, "port": pods.MONITOR_PORT}, "timeoutSeconds": 5, **timing}


def _sidecar(name: str, image: str, command: Sequence[str], mounts: Sequence[JsonObject]) -> JsonObject:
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


def _monitor(
    instance: ServiceInstance, backend: CinderBackend, baseline: Baseline, stale: int, volumes: Sequence[Volume]
) -> JsonObject:
    spec = backend.spec
    options = {
        "host": names.host(instance.name, backend.metadata.name),
        "port": pods.MONITOR_PORT,
        "config": pods.CONFIG_FILE,
        "restart-after": stale,
    }
    if spec.type == "RBD" and spec.rbd is not None:
        options |= {"cluster": spec.rbd.cluster_name, "user": spec.rbd.user, "pool": spec.rbd.pool}
    elif spec.nfs is not None:
        options |= {"share": spec.nfs.share, "directory": mount_point(spec.nfs), "mount-error": _MOUNT_ERROR}
    arguments = [f"--{name}={value}" for name, value in options.items()]
    command = pods.script("monitor.py", spec.type, *arguments, *(f"--broker={item}" for item in baseline.brokers))
    mounts = [
        volume.mount
        for volume in (config_volume(instance.profile, baseline.config), TMP, *database_tls_volumes(instance), *volumes)
    ]
    return {
        **_sidecar("monitor", instance.image.reference, command, mounts),
        "env": [pods.POD_IP, connection_env(instance)],
        "ports": [{"name": "monitor", "containerPort": pods.MONITOR_PORT, "protocol": "TCP"}],
        # Holds back cinder-volume until the storage works, however long that takes.
        "startupProbe": _monitor_probe("/storage", periodSeconds=2, failureThreshold=2**31 - 1),
    }


def _add_export(template: JsonObject, monitor: JsonObject, nfs: Nfs, host_mount: str | None) -> None:
    """Make the export visible to the service and the monitor, which stay unprivileged."""
    pod = template["spec"]
    if host_mount is not None:
        export = Volume("export", mount_point(nfs), {"hostPath": {"path": host_mount, "type": "Directory"}}, False)
        template["metadata"]["annotations"][_STABLE_USER] = "true"
        volumes, shared = [export], export.mount
    else:
        command = pods.script("mount_nfs.py", nfs.share, mount_point(nfs), nfs.mount_options, _MOUNT_ERROR)
        mounts = [{**_MOUNTS.mount, "mountPropagation": "Bidirectional"}, _MOUNT_STATUS.mount]
        root = {"privileged": True, "runAsNonRoot": False, "runAsUser": 0}
        sidecar = _sidecar("mount", monitor["image"], command, mounts)
        pod["initContainers"].append({**sidecar, "resources": monitor["resources"], "securityContext": root})
        monitor["volumeMounts"].append({**_MOUNT_STATUS.mount, "readOnly": True})
        volumes, shared = [_MOUNTS, _MOUNT_STATUS], {**_MOUNTS.mount, "mountPropagation": "HostToContainer"}
    pod["volumes"] += [{"name": volume.name, **volume.source} for volume in volumes]
    for container in (monitor, pod["containers"][0]):
        container["volumeMounts"].append(shared)


def removal_job(cinder: Cinder, backend: CinderBackend, baseline: Baseline) -> JsonObject:
    """Build the Job that removes the service's row. It carries the backend's UID, because names are reused."""
    name, marks = backend.metadata.name, labels(cinder, backend, names.SERVICE_REMOVE)
    host = names.host(cinder.metadata.name, name)
    template = pods.manage_template(cinder, baseline, ())
    command = pods.script("remove_service.py", host, pods.CONFIG_FILE, "/dev/termination-log")
    template["spec"]["containers"][0]["command"] = command
    template["metadata"]["labels"] |= marks
    manifest = cinder.instance.child(JOB)
    manifest["metadata"]["name"] = names.removal_job(cinder.metadata.name, name)
    manifest["metadata"]["labels"] |= {**marks, names.BACKEND_UID: backend.metadata.uid}
    return {**manifest, "spec": {"backoffLimit": 2, "activeDeadlineSeconds": 300, "template": template}}
