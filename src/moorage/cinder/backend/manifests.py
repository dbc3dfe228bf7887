"""Build a backend's projection Secret, volume Deployment and removal Job. The Cinder owns all of them."""

from __future__ import annotations

import hashlib
from typing import Final

from moorage.cinder import ceph
from moorage.cinder.types.backend import CinderBackend, Nfs
from moorage.cinder.types.ceph import CephPool
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload import names, pods
from moorage.cinder.workload.baseline import Baseline
from moorage.cinder.workload.monitor import (
    MOUNT_ERROR,
    MOUNT_STATUS,
    Export,
    monitor_container,
    service_probes,
    sidecar,
)
from moorage.core.meta import JsonObject
from moorage.openstack.kinds import JOB
from moorage.openstack.pods import Volume, secret_volume
from moorage.render.bundle import Bundle

from .render import BACKEND_DIR, MOUNT_BASE, OVERLAY_DIR

BACKEND_VOLUME: Final = "backend"
_MOUNTS: Final = Volume("mounts", MOUNT_BASE, {"emptyDir": {"medium": "Memory"}}, read_only=False)
"""Holds the mount point. It must be a tmpfs: if a killed sidecar leaves the export mounted, the kubelet would empty an
ordinary emptyDir recursively, volumes included. A tmpfs it first unmounts, which fails while the export is mounted."""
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
    stale = cinder.spec.volume.heartbeat_stale_seconds
    container |= service_probes(stale)
    volumes = _file_volumes(backend, secret)
    template = pods.service_template(instance, baseline, settings, names.VOLUME, container, volumes)
    pods.mount_sudo(template)
    host, keyring = names.host(instance.name, backend.metadata.name), [item for item in volumes if item.name == "ceph"]
    monitor = monitor_container(instance, baseline, host, _storage(backend), stale, keyring)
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


def _storage(backend: CinderBackend) -> CephPool | Export:
    spec = backend.spec
    if spec.type == "RBD" and spec.rbd is not None:
        return spec.rbd
    assert spec.nfs is not None  # otherwise the files could not be rendered
    return Export(spec.nfs.share, mount_point(spec.nfs))


def _add_export(template: JsonObject, monitor: JsonObject, nfs: Nfs, host_mount: str | None) -> None:
    """Make the export visible to the service and the monitor, which stay unprivileged."""
    pod = template["spec"]
    if host_mount is not None:
        export = Volume("export", mount_point(nfs), {"hostPath": {"path": host_mount, "type": "Directory"}}, False)
        template["metadata"]["annotations"][_STABLE_USER] = "true"
        volumes, shared = [export], export.mount
    else:
        command = pods.script("mount_nfs.py", nfs.share, mount_point(nfs), nfs.mount_options, MOUNT_ERROR)
        mounts = [{**_MOUNTS.mount, "mountPropagation": "Bidirectional"}, MOUNT_STATUS.mount]
        root = {"privileged": True, "runAsNonRoot": False, "runAsUser": 0}
        mounter = sidecar("mount", monitor["image"], command, mounts)
        pod["initContainers"].append({**mounter, "resources": monitor["resources"], "securityContext": root})
        monitor["volumeMounts"].append({**MOUNT_STATUS.mount, "readOnly": True})
        volumes, shared = [_MOUNTS, MOUNT_STATUS], {**_MOUNTS.mount, "mountPropagation": "HostToContainer"}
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
