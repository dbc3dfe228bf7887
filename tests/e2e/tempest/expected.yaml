# Tempest's results, with names that start after `tempest.api.`. docs/tempest.md must agree with this file.
passed:
  identity: 138
  volume: 200
excluded:
  - reason: Attaches a volume to a server, which needs Nova.
    tests:
      - volume.admin.test_encrypted_volumes_extend.EncryptedVolumesExtendAttachedTest.test_extend_attached_encrypted_volume_luksv1
      - volume.admin.test_encrypted_volumes_extend.EncryptedVolumesExtendAttachedTest.test_extend_attached_encrypted_volume_luksv2
      - volume.admin.test_snapshot_manage.SnapshotManageAdminTest.test_snapshot_manage_with_attached_volume
      - volume.admin.test_volumes_actions.VolumesActionsTest.test_force_detach_volume
      - volume.test_volumes_actions.VolumesActionsTest.test_attach_detach_volume_to_instance
      - volume.test_volumes_actions.VolumesActionsTest.test_get_volume_attachment
      - volume.test_volumes_backup.VolumesBackupsTest.test_backup_create_attached_volume
      - volume.test_volumes_backup.VolumesBackupsTest.test_volume_backup_incremental
      - volume.test_volumes_extend.VolumesExtendAttachedTest.test_extend_attached_volume
      - volume.test_volumes_negative.VolumesNegativeTest.test_attach_volumes_with_nonexistent_volume_id
      - volume.test_volumes_snapshots.VolumesSnapshotTestJSON.test_snapshot_create_delete_with_volume_in_use
      - volume.test_volumes_snapshots.VolumesSnapshotTestJSON.test_snapshot_create_offline_delete_online
  - reason: Creates a volume from an image, which needs Glance.
    tests:
      - volume.test_image_metadata.VolumesImageMetadata.test_update_show_delete_image_metadata
      - volume.test_volumes_backup.VolumesBackupsTest.test_bootable_volume_backup_and_restore
      - volume.test_volumes_clone.VolumesCloneTest.test_create_from_bootable_volume
      - volume.test_volumes_extend.VolumesExtendTest.test_volume_extend
      - volume.test_volumes_get.VolumesGetTest.test_volume_create_get_update_delete_from_image
      - volume.test_volumes_negative.VolumesNegativeTest.test_create_volume_from_deactivated_image
      - volume.test_volumes_negative.VolumesNegativeTest.test_create_volume_from_image_with_decreasing_size
  - reason: Uploads a volume as an image, which needs Glance.
    tests:
      - volume.test_volumes_actions.VolumesActionsTest.test_volume_upload
