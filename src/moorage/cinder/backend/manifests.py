"""Build a backend's projection Secret, volume Deployment and removal Job. The Cinder owns all of them."""

from collections.abc import Mapping
from typing import Final

from moorage.cinder import ceph
from moorage.cinder.types.backend import CinderBackend, Nfs
from moorage.cinder.types.ceph import CephPool
from moorage.cinder.types.service import GROUP, Cinder
from moorage.cinder.workload import concurrency, exports, names, pods, scratch
from moorage.cinder.workload.baseline import Baseline
from moorage.cinder.workload.monitor import (
    Export,
    monitor_container,
    service_probes,
)
from moorage.core.digest import json_digest
from moorage.core.exclusive_pods import add_exclusion
from moorage.core.meta import JsonObject
from moorage.openstack.kinds import JOB
from moorage.openstack.workloads.pods import SECRET_MODE, Volume, secret_volume
from moorage.render.bundle import Bundle

from .render import BACKEND_DIR, OVERLAY_DIR
from .type_job import VOLUME_TYPES, detach_command

BACKEND_VOLUME: Final = "backend"
TEMPLATE_HASH: Final = f"{GROUP}/template-hash"
"""Shows whether a change restarts the pod. The live template cannot, because it also has defaults."""


def labels(cinder: Cinder, backend: CinderBackend, component: str) -> dict[str, str]:
    return {**cinder.instance.selector(component), names.BACKEND_LABEL: names.bounded(backend.metadata.name)}


def projection_secret(cinder: Cinder, backend: CinderBackend, files: Bundle) -> JsonObject:
    marks = {**cinder.instance.labels, **labels(cinder, backend, names.VOLUME)}
    return files.secret(cinder.metadata.namespace, cinder.ref, marks)


def volume_deployment(
    cinder: Cinder,
    backend: CinderBackend,
    baseline: Baseline,
    secret: str,
    host_mounts: Mapping[str, str] | None = None,
) -> JsonObject:
    """Build the Deployment.

    In one-machine mode, `host_mounts` has the directory of each export that the host mounts.
    """
    instance = pods.instance_of(cinder, baseline)
    settings = pods.with_defaults(cinder.spec.volume.deployment, copies_data=True)
    files = (f"{BACKEND_DIR}/backend.conf", f"{OVERLAY_DIR}/volume.conf")

    container = pods.rpc_container(instance, baseline, settings, "cinder-volume", files)
    container["env"] += [ceph.CONNECT_TIMEOUT, *concurrency.conversions_env(cinder)]
    has_guards = baseline.size_guards if backend.spec.type == "RBD" else baseline.nfs_guards
    if has_guards:
        container["command"][:1] = pods.script("run_volume.py")
    if cinder.spec.volume.migrates_to_rbd and backend.spec.type == "RBD":
        # The source of a move opens the path that the destination reports, so each backend needs its own.
        path = f"{ceph.CONFIG_DIR}/{ceph.backend_config_name(backend.metadata.name)}"
        container["env"].append({"name": f"OS_{backend.metadata.name.upper()}__RBD_CEPH_CONF", "value": path})

    stale = cinder.spec.volume.heartbeat_stale_seconds
    container |= service_probes(stale)

    volumes = [*_file_volumes(backend, secret), *_ceph_volumes(cinder, backend, secret)]
    if host_mounts is None:  # on one machine, a claim would be on the same disk
        volumes += scratch.conversion_volumes(cinder)

    template = pods.service_template(instance, baseline, settings, names.VOLUME, container, volumes)
    pods.mount_sudo(template)

    host = names.host(instance.name, backend.metadata.name)
    keyring = [item for item in volumes if item.name == "ceph"]
    storage = storage_of(backend)
    watched = Export(storage.share, exports.mount_point(storage.share)) if isinstance(storage, Nfs) else storage
    monitor = monitor_container(instance, baseline, host, watched, stale, keyring)
    if (resources := cinder.spec.volume.sidecar_resources) is not None:
        monitor["resources"] = resources.to_wire()
    _add_exports(template, monitor, cinder, backend.spec.nfs if backend.spec.type == "NFS" else None, host_mounts)
    template["spec"]["initContainers"].append(monitor)

    selector = labels(cinder, backend, names.VOLUME)
    template["metadata"]["labels"] |= selector
    add_exclusion(template["spec"], selector)  # a starting service fails the operations in progress on its host

    manifest = pods.deployment(instance, baseline, template, names.VOLUME)
    manifest["spec"]["selector"] = {"matchLabels": selector}
    manifest["metadata"]["labels"] |= selector
    manifest["metadata"]["annotations"][TEMPLATE_HASH] = json_digest(template)
    manifest["metadata"]["name"] = names.volume_deployment(instance.name, backend.metadata.name)
    return manifest


def mounted_secret(deployment: JsonObject | None) -> str | None:
    """The name of the projection Secret in a volume Deployment."""
    volumes = (deployment["spec"]["template"]["spec"].get("volumes") or ()) if deployment else ()
    return next((item.get("secret", {}).get("secretName") for item in volumes if item["name"] == BACKEND_VOLUME), None)


def _file_volumes(backend: CinderBackend, secret: str) -> list[Volume]:
    spec = backend.spec
    shares = {f"{backend.metadata.name}.shares": "shares"} if spec.type == "NFS" else {}
    return [
        secret_volume(BACKEND_VOLUME, BACKEND_DIR, secret, {"backend.conf": "backend.conf", **shares}),
        secret_volume("overlay", OVERLAY_DIR, secret, {"volume.conf": "volume.conf"}),
    ]


def _ceph_volumes(cinder: Cinder, backend: CinderBackend, secret: str) -> list[Volume]:
    """Fill /etc/ceph with the backend's own files, and for migration with those of the other backends."""
    rbd = backend.spec.rbd if backend.spec.type == "RBD" else None
    own = {ceph.config_name(rbd): "ceph.conf", ceph.keyring_name(rbd.cluster_name, rbd.user): "keyring"} if rbd else {}
    if not cinder.spec.volume.migrates_to_rbd:
        return [secret_volume("ceph", ceph.CONFIG_DIR, secret, own)] if own else []
    sources: list[JsonObject] = [{"secret": {"name": _migration_secret(cinder), "optional": True}}]
    if own:  # last, because of two files with one name the later is used
        own[ceph.backend_config_name(backend.metadata.name)] = "ceph.conf"
        sources.append(
            {"secret": {"name": secret, "items": [{"key": own[path], "path": path} for path in sorted(own)]}}
        )
    return [Volume("ceph", ceph.CONFIG_DIR, {"projected": {"defaultMode": SECRET_MODE, "sources": sources}})]


def storage_of(backend: CinderBackend) -> CephPool | Nfs:
    spec = backend.spec
    if spec.type == "RBD" and spec.rbd is not None:
        return spec.rbd
    assert spec.nfs is not None  # otherwise the files could not be rendered
    return spec.nfs


def _add_exports(
    template: JsonObject, monitor: JsonObject, cinder: Cinder, own: Nfs | None, host_mounts: Mapping[str, str] | None
) -> None:
    """Give a volume pod its own NFS export and, if it may move volumes to NFS, the other backends' exports.

    Which other exports the pod gets must not show in its template, or editing one backend would restart all.
    """
    others = "NFS" in (cinder.spec.volume.migrate_to or ())
    if host_mounts is not None and (own is None or own.share in host_mounts):
        wanted = {share: path for share, path in host_mounts.items() if others or (own and share == own.share)}
        exports.add_host_mounts(template, monitor, wanted)
    elif own or others:
        exports.add_mount_sidecar(template, monitor, own, _migration_secret(cinder) if others else None)


def _migration_secret(cinder: Cinder) -> str:
    return f"{cinder.metadata.name}-{names.MIGRATION}"


def removal_job(cinder: Cinder, backend: CinderBackend, baseline: Baseline, *, has_types: bool = False) -> JsonObject:
    """Build the Job that removes the service's row and types. It has the backend's UID, because names are reused."""
    name = backend.metadata.name
    marks = labels(cinder, backend, names.SERVICE_REMOVE)
    host = names.host(cinder.metadata.name, name)
    template = pods.manage_template(cinder, baseline, ())
    command = pods.script("remove_service.py", host, pods.CONFIG_FILE, "/dev/termination-log")
    template["spec"]["containers"][0]["command"] = command
    if has_types and baseline.type_guards is not None:  # older scripts cannot have applied any
        pods.add_check(template, VOLUME_TYPES, detach_command(host))

    template["metadata"]["labels"] |= marks
    manifest = cinder.instance.child(JOB)
    manifest["metadata"]["name"] = names.removal_job(cinder.metadata.name, name)
    manifest["metadata"]["labels"] |= {**marks, names.BACKEND_UID: backend.metadata.uid}
    return {**manifest, "spec": {"backoffLimit": 2, "activeDeadlineSeconds": 300, "template": template}}
