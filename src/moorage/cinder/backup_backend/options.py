"""The options that `extraOptions` may not set. Admission refuses them, and rendering drops them."""

from typing import Final

DENIED: Final = {
    "backup_driver": "is set by spec.type",
    "backup_share": "is set by spec.nfs.server and spec.nfs.path",
    "backup_mount_options": "is set by spec.nfs.mountOptions",
    "backup_mount_point_base": "is fixed, because a sidecar mounts the export there",
    "backup_file_size": "is set by spec.fileSize",
    "backup_compression_algorithm": "is set by spec.compression",
    "backup_ceph_conf": "is generated from spec.rbd.monitors",
    "backup_ceph_pool": "is set by spec.rbd.pool",
    "backup_ceph_user": "is set by spec.rbd.user",
    "backup_use_same_host": "is fixed, because one service handles the backups of all backends",
    "host": "is the Cinder's name, under which Moorage looks for the service's heartbeat",
}
