"""The options that `extraOptions` may not set. Admission refuses them, and rendering drops them."""

from typing import Final

from moorage.cinder.types.backend import BackendType

_IDENTITY: Final = "is derived from the resource names, because existing volumes are found by it"
_UNPRIVILEGED: Final = "is fixed, so that the driver works on the export without root"
_NO_SNAPSHOTS: Final = "is fixed, because snapshots and qcow2 volumes on NFS need root access to the export"
_EVERY_TYPE: Final = {
    "volume_driver": "is set by spec.type",
    "image_volume_cache_enabled": "is set by spec.imageVolumeCache.enabled",
    "image_volume_cache_max_size_gb": "is set by spec.imageVolumeCache.maxSizeGB",
    "image_volume_cache_max_count": "is set by spec.imageVolumeCache.maxCount",
    "volume_backend_name": _IDENTITY,
    "backend_host": _IDENTITY,
    "cluster": "would enable active/active operation, which is not supported",
}
DENIED: Final[dict[BackendType, dict[str, str]]] = {
    "NFS": {
        **_EVERY_TYPE,
        "nfs_shares_config": "is set by spec.nfs.server and spec.nfs.path",
        "nfs_mount_options": "is set by spec.nfs.mountOptions",
        "nfs_mount_point_base": "is fixed, because a sidecar mounts the export there",
        "nas_secure_file_operations": _UNPRIVILEGED,
        "nas_secure_file_permissions": _UNPRIVILEGED,
        "nfs_snapshot_support": _NO_SNAPSHOTS,
        "nfs_qcow2_volumes": _NO_SNAPSHOTS,
        "nfs_sparsed_volumes": "is fixed: volumes are always sparse files",
        "nas_host": "would override spec.nfs.server",
        "nas_share_path": "would override spec.nfs.path",
        "nas_mount_options": "would override spec.nfs.mountOptions",
        **dict.fromkeys(("nas_login", "nas_password", "nas_private_key"), "is a credential that NFS does not use"),
    },
    "RBD": {
        **_EVERY_TYPE,
        "rbd_pool": "is set by spec.rbd.pool",
        "rbd_user": "is set by spec.rbd.user",
        "rbd_cluster_name": "is set by spec.rbd.clusterName",
        "rbd_secret_uuid": "is set by spec.rbd.secretUUID",
        "rbd_ceph_conf": "is generated from spec.rbd.monitors",
        "rbd_keyring_conf": "would disclose the key to API users (OSSN-0085); use spec.rbd.keySecretRef",
    },
}


def denial(backend_type: BackendType, key: str) -> str | None:
    """Return why an option is refused, in any letter case, or None if it is allowed."""
    name = key.lower()
    if backend_type == "NFS" and name.startswith("nas_"):
        return DENIED["NFS"].get(name, "configures another way to reach the export; use spec.nfs")
    return DENIED[backend_type].get(name)
