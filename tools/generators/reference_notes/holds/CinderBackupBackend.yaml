missing_key:
  cause: [WaitingForCredentials]
  edit: "`rbd.keySecretRef` names no usable key."
  why: The backup service could not reach its pool.
  proceed: Correct the name, or create the Secret. You cannot force it.
unreadable_options:
  cause: [ConfigError]
  edit: Cinder cannot read a value in `extraOptions`.
  why: The backup service would fail.
  proceed: Write the value as the message says. You cannot force it.
unmounted_export:
  cause: [MountRefused]
  edit: In one-machine mode, `nfs.server` and `nfs.path` name an export that the host has not mounted for Moorage.
  why: The backup service could not reach the export.
  proceed: Mount the export as the message says. You cannot force it.
stranded_backups:
  cause: [StrandsData]
  edit: You changed the pool, monitors or export, or replaced the target, and the existing backups would be out of reach, or the test cannot tell.
  why: They could not be restored. Another pool is accepted while the Ceph user can still read the old one, because each backup records its pool.
  proceed: Revert the edit, delete the backups first, or force it.
failed_storage_test:
  cause: [CephKeyHeldBack, StorageHeldBack]
  edit: You changed the monitors, user, key, pool, export or mount options, and Job `<cinder>-backup-key-check` cannot write to the storage.
  why: The backup service would go down.
  proceed: Correct the settings, or force them.
