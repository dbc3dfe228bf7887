"""The list of Moorage's run-time patches of Cinder. The services and the test of a new image load it.

Users name a patch in `spec.disabledPatches`, so a name cannot change after a release. The reference page is generated
from this list, and tests/e2e/cinder/test_guards.py shows the defects with each patch turned off.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from importlib import import_module
from typing import NamedTuple

from . import (
    backup_refusals,
    broker_guards,
    ceph_backups,
    clone_guards,
    database_guards,
    deletion_guards,
    format_guards,
    memory_guards,
    nfs_backups,
    pool_guards,
    report_backups,
    report_facts,
    request_guards,
    service_guards,
    size_guards,
    type_guards,
)
from .patching import Change, Mismatch, add, uses, wrap

SERVICES = ("api", "scheduler", "volume", "backup")
SECTION = "moorage"
OPTION = "disabled_patches"

_SCHEDULER = "cinder.scheduler.manager:SchedulerManager"
_VOLUME_MANAGER = "cinder.volume.manager:VolumeManager"
_RBD_DRIVER = "cinder.volume.drivers.rbd:RBDDriver"
_RBD_CLIENT = "cinder.volume.drivers.rbd:RADOSClient"
_RBD_IMAGE = "cinder.volume.drivers.rbd:RBDVolumeProxy"
_NFS_DRIVER = "cinder.volume.drivers.nfs:NfsDriver"
_BACKUP_MANAGER = "cinder.backup.manager:BackupManager"
_CEPH_TARGET = "cinder.backup.drivers.ceph:CephBackupDriver"
_NFS_TARGET = "cinder.backup.drivers.nfs:NFSBackupDriver"
_SERVICE_API = "cinder.api.v3.services:ServiceController"

_READS_CEPH_BACKUPS = uses(_RBD_CLIENT, f"{_CEPH_TARGET}.get_backup_snaps")
_READS_NFS_BACKUPS = uses(f"{_NFS_TARGET}._read_metadata", f"{_NFS_TARGET}.get_container_entries")
_READS_RECORDS = uses("cinder.db.api:driver_initiator_data_get")
_MESSAGES = "cinder.message.api:API"
_SHOWS_REFUSALS = uses(
    "cinder.message.message_field:Detail.ALL", f"{_MESSAGES}.create", f"{_MESSAGES}.get_all", f"{_MESSAGES}.delete"
)
_OPENS_WITHOUT_TRUNCATING = add(
    "cinder.backup.manager:open", size_guards.open_without_truncating, called_by=f"{_BACKUP_MANAGER}._run_restore"
)


class Patch(NamedTuple):
    name: str
    defect: str
    """What Cinder does without the patch."""
    remedy: str
    changes: Mapping[str, Sequence[Change]]
    """By service."""
    guards_data: bool = False


PATCHES = (
    Patch(
        "never-shrink",
        "Extending or cloning a Ceph volume cuts off its end if the database has an outdated size",
        "An image only grows",
        {"volume": [add(f"{_RBD_IMAGE}.resize", size_guards.grow_only, called_by=f"{_RBD_DRIVER}._resize")]},
        guards_data=True,
    ),
    Patch(
        "whole-moves",
        "A move copies only the recorded GiB, so an encrypted volume loses its end",
        "A move copies every byte, or is refused before anything is deleted",
        {
            "volume": [
                wrap(f"{_VOLUME_MANAGER}._migrate_volume_generic", size_guards.move_unless_outdated),
                wrap("cinder.volume.volume_utils:copy_volume", size_guards.move_whole),
                wrap(f"{_NFS_DRIVER}.update_migrated_volume", size_guards.rename_unless_taken),
            ]
        },
        guards_data=True,
    ),
    Patch(
        "whole-backups",
        "A backup or restore copies only the recorded GiB, and a restore shortens a volume on NFS",
        "Both copy every byte, and a restore keeps the volume's size",
        {
            "backup": [
                wrap(f"{_CEPH_TARGET}.backup", size_guards.back_up_unless_outdated),
                wrap(f"{_CEPH_TARGET}._full_backup", size_guards.back_up_whole),
                wrap(f"{_CEPH_TARGET}._transfer_data", size_guards.transfer_whole),
                wrap(f"{_CEPH_TARGET}._check_restore_vol_size", size_guards.grow_to_record),
                wrap(f"{_NFS_TARGET}._restore_v1", size_guards.restore_whole),
                _OPENS_WITHOUT_TRUNCATING,
            ]
        },
        guards_data=True,
    ),
    Patch(
        "restore-zeros",
        "A restore into a new volume corrupts it by skipping zeros. Cinder 28.2 fixed that for Ceph, and 29 for NFS",
        "Earlier releases write the zeros too, so the volume takes its full space",
        {"backup": [wrap(f"{_BACKUP_MANAGER}._run_restore", size_guards.restore_zeros_too)]},
        guards_data=True,
    ),
    Patch(
        "separate-backups",
        "On a Ceph target, a backup that fails or is deleted can remove the image of a snapshot's backup",
        "Each backup of a snapshot has its own image, and a deletion removes only that backup's data",
        {
            "backup": [
                _READS_CEPH_BACKUPS,
                uses(f"{_CEPH_TARGET}._get_new_snap_name"),
                wrap(f"{_CEPH_TARGET}._full_backup", ceph_backups.back_up_to_own_image),
                wrap(f"{_CEPH_TARGET}._try_delete_base_image", ceph_backups.delete_own_data),
            ]
        },
        guards_data=True,
    ),
    Patch(
        "backup-chains",
        "On Ceph, an incremental backup can contain data of a deleted or failed backup. On NFS, it can lose its parent",
        "It starts from exactly its parent's data, or fails with the reason. On NFS, nobody can delete that parent",
        {
            "api": [wrap("cinder.backup.api:API.delete", nfs_backups.delete_unless_parent)],
            "backup": [
                _READS_CEPH_BACKUPS,
                _READS_NFS_BACKUPS,
                wrap(f"{_CEPH_TARGET}._backup_rbd", ceph_backups.back_up_in_turn),
                wrap(f"{_CEPH_TARGET}._incremental_rbd_backup", ceph_backups.start_from_parent),
                wrap(f"{_NFS_TARGET}.backup", nfs_backups.back_up_on_whole_parent),
            ],
        },
        guards_data=True,
    ),
    Patch(
        "backup-containers",
        "With `--container`, a backup can end up outside the NFS export, or in a Ceph pool from which it cannot restore",
        "A folder outside the export is refused, and a restore reads the backup's own pool",
        {
            "backup": [
                wrap(f"{_NFS_TARGET}.update_container_name", nfs_backups.stay_in_export),
                wrap(f"{_CEPH_TARGET}.restore", ceph_backups.restore_from_own_pool),
            ]
        },
        guards_data=True,
    ),
    Patch(
        "checked-restores",
        "A restore overwrites the volume even if the backup's data is gone, or has another encryption, type or format",
        "Such a restore fails before it writes anything, and the volume's owner gets a message",
        {
            "api": [_SHOWS_REFUSALS, backup_refusals.add_message_details],
            "backup": [
                _SHOWS_REFUSALS,
                backup_refusals.add_message_details,
                uses(f"{_CEPH_TARGET}._get_backup_snap_name", f"{ceph_backups.DRIVER_MODULE}:VolumeMetadataBackup.get"),
                uses(f"{_NFS_TARGET}._get_object_reader", f"{_NFS_TARGET}._get_compressor"),
                _READS_CEPH_BACKUPS,
                _READS_NFS_BACKUPS,
                _OPENS_WITHOUT_TRUNCATING,  # Cinder opens the volume before the check
                wrap(f"{_CEPH_TARGET}.restore", ceph_backups.restore_after_check),
                wrap(f"{_NFS_TARGET}.restore", nfs_backups.restore_after_check),
            ],
        },
        guards_data=True,
    ),
    Patch(
        "finish-backups",
        "An interruption leaves a new volume `creating`, or an encrypted backup `error_deleting`. Simultaneous backups"
        " leave their volume `backing-up`, and simultaneous restores into one volume mix their data",
        "The owner can delete the volume or the backup, the backed-up volume gets its status back, and the second"
        " restore fails",
        {
            "backup": [
                wrap(f"{_BACKUP_MANAGER}.create_backup", request_guards.back_up_and_release),
                wrap(f"{_BACKUP_MANAGER}.continue_backup", request_guards.back_up_and_release),
                wrap(f"{_BACKUP_MANAGER}.restore_backup", request_guards.restore_in_turn),
                wrap(f"{_BACKUP_MANAGER}._cleanup_one_backup", request_guards.clean_up_deletion),
                wrap(f"{_BACKUP_MANAGER}._cleanup_one_volume", request_guards.clean_up_new_volume),
                wrap(f"{_BACKUP_MANAGER}._cleanup_incomplete_backup_operations", request_guards.clean_up_every_restore),
            ]
        },
        guards_data=True,
    ),
    Patch(
        "create-once",
        "A request that the broker delivers twice creates its volume again, which loses the volume's data",
        "The scheduler and the volume service ignore the second request",
        {
            "scheduler": [wrap(f"{_SCHEDULER}.create_volume", broker_guards.create_once("scheduled_at"))],
            "volume": [wrap(f"{_VOLUME_MANAGER}.create_volume", broker_guards.create_once("launched_at"))],
        },
        guards_data=True,
    ),
    Patch(
        "finish-deletions",
        "An interrupted deletion of a Ceph volume, or of a backup on NFS, drops the record and keeps the data."
        " An interrupted backup can leave its temporary Ceph volume `available`",
        "The record stays until a repeated deletion has removed the data. The temporary volume is deleted,"
        " or becomes `error_deleting` if its image stays open",
        {
            "volume": [uses(_RBD_CLIENT), wrap(f"{_RBD_DRIVER}.delete_volume", deletion_guards.delete_volume_fully)],
            "backup": [_READS_NFS_BACKUPS, wrap(f"{_NFS_TARGET}.delete_backup", nfs_backups.delete_fully)],
        },
    ),
    Patch(
        "nfs-formats",
        "On NFS, a hypervisor is told that an encrypted qcow2 file is raw, and extending it gives the guest no space."
        " An encrypted clone gets another format, and a larger clone keeps the size of its source",
        "Each of these uses the file's real format, and gives it the recorded size."
        " Cinder 28 still fails to clone an encrypted file",
        {
            "volume": [
                uses(f"{_NFS_DRIVER}._read_info_file", f"{_NFS_DRIVER}._local_path_volume_info"),
                uses(f"{_NFS_DRIVER}._local_volume_dir", f"{_NFS_DRIVER}.get_active_image_from_info"),
                wrap(f"{_NFS_DRIVER}.initialize_connection", format_guards.connect_in_real_format),
                wrap(f"{_NFS_DRIVER}.extend_volume", format_guards.extend_in_real_format),
                wrap("cinder.image.image_utils:resize_image", format_guards.resize_in_real_format),
                wrap(f"{_NFS_DRIVER}._copy_volume_from_snapshot", format_guards.clone_unconverted),
            ]
        },
    ),
    Patch(
        "free-clone-sources",
        "The Ceph image of a deleted volume stays if it was ever cloned",
        "The image is removed with its last clone",
        {"volume": [uses(_RBD_CLIENT, _RBD_IMAGE), wrap(f"{_RBD_DRIVER}.delete_volume", clone_guards.delete_and_free)]},
    ),
    Patch(
        "free-backup-snapshots",
        "Each backup to Ceph leaves an RBD snapshot on its volume, which keeps old data after the backup is deleted",
        "The volume's next backup removes the snapshots of deleted backups",
        {"backup": [_READS_CEPH_BACKUPS, wrap(f"{_CEPH_TARGET}._backup_rbd", ceph_backups.back_up_and_free)]},
    ),
    # After the other patches of deletions, so that it covers their connections too.
    Patch(
        "stalled-pools",
        "One request that waits for a full or silent Ceph pool stops the whole backup service."
        " Nothing can be deleted from a full pool",
        "Only that request waits. A backup to a full pool fails, and restores from it and deletions succeed",
        {
            "volume": [
                wrap(f"{_RBD_DRIVER}._connect_to_rados", pool_guards.connect_for_deletion),
                wrap(f"{_RBD_DRIVER}.delete_volume", pool_guards.delete_even_if_full),
                wrap(f"{_RBD_DRIVER}.delete_snapshot", pool_guards.delete_even_if_full),
            ],
            "backup": [
                uses(_RBD_CLIENT),
                pool_guards.in_native_threads(f"{ceph_backups.DRIVER_MODULE}:rbd.Image"),
                pool_guards.in_native_threads("os_brick.initiator.linuxrbd:rbd.Image"),
                pool_guards.in_native_threads("os_brick.initiator.linuxrbd:rados.Rados"),
                pool_guards.read_without_writing,
                wrap(f"{_CEPH_TARGET}.backup", pool_guards.back_up_unless_full),
                wrap(f"{_CEPH_TARGET}._connect_to_rados", pool_guards.connect_for_deletion),
                wrap(f"{_CEPH_TARGET}.delete_backup", pool_guards.delete_even_if_full),
            ],
        },
    ),
    Patch(
        "limit-conversions",
        "A volume service converts dozens of Glance images at once, whatever its memory limit",
        "Conversions that would not fit wait for their turn",
        {
            "volume": [
                wrap("cinder.volume.volume_utils:copy_image_to_volume", memory_guards.convert_in_turn),
                wrap(f"{_VOLUME_MANAGER}.copy_volume_to_image", memory_guards.convert_in_turn),
            ]
        },
    ),
    Patch(
        "spool-checksums",
        "A backup to NFS keeps the checksum of every block in memory, so a large volume exceeds the memory limit",
        "The checksums are kept in a temporary file. The backup's files are the same",
        {
            "backup": [
                uses(f"{_NFS_TARGET}._sha256_filename"),
                wrap(f"{_NFS_TARGET}._prepare_backup", memory_guards.prepare_with_spool),
                wrap(f"{_NFS_TARGET}._write_sha256file", memory_guards.write_from_spool),
                wrap(f"{_NFS_TARGET}._read_sha256file", memory_guards.read_into_spool),
            ]
        },
    ),
    Patch(
        "broker-failover",
        "A service checks every broker's certificate against the first one's name, and stays with a hanging broker",
        "A service checks each broker's own name, and drops a silent connection",
        {
            service: [
                uses("amqp:Connection.collect", "amqp:Connection.sock", "amqp:Connection.connected"),
                wrap("kombu.transport.pyamqp:Transport.establish_connection", broker_guards.verify_each_host),
                wrap("amqp.abstract_channel:AbstractChannel.wait", broker_guards.drop_on_timeout),
                wrap("amqp:Connection.heartbeat_tick", broker_guards.drop_without_heartbeat),
            ]
            for service in SERVICES
        },
    ),
    Patch(
        "database-failover",
        "A lost database connection, or one to a primary that has become read-only, leaves a volume in `creating`",
        "A service reconnects when a write is refused. Except in the API, a transaction is tried 20 times. After an"
        " interrupted commit, only idempotent updates are repeated",
        {
            "api": [database_guards.leave_read_only_servers],
            **{
                service: [database_guards.leave_read_only_servers, database_guards.repeat_transactions]
                for service in ("scheduler", "volume", "backup")
            },
        },
    ),
    Patch(
        "first-reports",
        "The scheduler can take a service that has just started for down, and fail requests for up to two minutes",
        "A volume service reports again once it listens. A backup service waits up to 20 seconds for its driver",
        {
            "volume": [
                uses(f"{_VOLUME_MANAGER}._publish_service_capabilities"),
                wrap(f"{_VOLUME_MANAGER}.init_host_with_rpc", service_guards.start_and_report),
            ],
            "backup": [
                uses(f"{_BACKUP_MANAGER}.is_working"),
                wrap(f"{_BACKUP_MANAGER}.setup_backup_backend", service_guards.await_driver),
            ],
        },
    ),
    Patch(
        "service-switches",
        "From Cinder 28 on, enabling a service, or disabling it without a reason, succeeds and changes nothing",
        "The API stores the change",
        {
            "api": [
                wrap(f"{_SERVICE_API}.disable", service_guards.switch_and_store, since=(28,)),
                wrap(f"{_SERVICE_API}.enable", service_guards.switch_and_store, since=(28,)),
            ]
        },
    ),
    Patch(
        type_guards.PATCH,
        "A volume whose type names no backend can land on any backend, and a new default type needs a restart",
        "A backend whose `spec.volumeTypes` are all private takes only types that name it. The declared default applies"
        " at once, and a removed type gets no new volumes",
        {
            "api": [
                _READS_RECORDS,
                uses("cinder.db.api:project_default_volume_type_get", "cinder.db.api:volume_type_get"),
                wrap("cinder.volume.volume_types:get_default_volume_type", type_guards.find_default),
            ],
            "scheduler": [
                _READS_RECORDS,
                wrap("cinder.scheduler.host_manager:HostManager.get_filtered_backends", type_guards.filter_by_type),
                wrap("cinder.scheduler.host_manager:HostManager.get_pools", type_guards.list_pools),
            ],
        },
        guards_data=True,
    ),
    Patch(
        "audit-facts",
        "The API does not show whether a backup has its data, or whether a repair of a volume is safe",
        "The services report that to administrators, in the list of manageable volumes",
        {
            "api": [
                uses("cinder.backup.rpcapi:BackupAPI._get_cctxt"),
                wrap("cinder.volume.api:API.get_manageable_volumes", report_backups.ask_backup_service),
            ],
            "volume": [
                uses(_RBD_CLIENT, _RBD_IMAGE, f"{_NFS_DRIVER}._get_mount_point_for_share"),
                wrap(f"{_VOLUME_MANAGER}.__init__", report_facts.initialize_with_start),
                wrap(f"{_RBD_DRIVER}.get_manageable_volumes", report_facts.list_images),
                add(
                    f"{_NFS_DRIVER}.get_manageable_volumes",
                    report_facts.list_files,
                    called_by=f"{_VOLUME_MANAGER}.get_manageable_volumes",
                ),
            ],
            "backup": [
                _READS_CEPH_BACKUPS,
                _READS_NFS_BACKUPS,
                uses(f"{_BACKUP_MANAGER}._is_our_backup"),
                add(f"{_BACKUP_MANAGER}.{report_backups.METHOD}", report_backups.list_backups),
            ],
        },
    ),
)


def apply(service: str) -> str:
    """Apply a service's patches once Cinder has read its options. Returns a line for the log, or raises Mismatch."""
    config = import_module("oslo_config.cfg")
    config.CONF.register_opt(config.ListOpt(OPTION, default=[]), group=SECTION)
    disabled = config.CONF[SECTION][OPTION]

    enabled = [patch for patch in PATCHES if service in patch.changes and patch.name not in disabled]
    for patch in enabled:
        try:
            for change in patch.changes[service]:
                change()
        except Mismatch as mismatch:
            fix = "use another image, or list the patch in spec.disabledPatches"
            raise Mismatch(f"patch {patch.name} does not fit, because {mismatch}; {fix}") from mismatch

    names = ", ".join(patch.name for patch in enabled)
    return f"Moorage's patches of cinder-{service}: {names or 'none'}; turned off: {', '.join(disabled) or 'none'}"


def prepare(service: str) -> None:
    """Patch a service that is about to start. It exits rather than run without a patch."""
    # The managers and drivers read options and object types while they are imported.
    import_module("cinder.objects").register_all()
    import_module("oslo_config.cfg").CONF(sys.argv[1:], project="cinder")

    try:
        print(apply(service), file=sys.stderr)  # Cinder has not set up its logging yet
    except Mismatch as mismatch:
        sys.exit(str(mismatch))
