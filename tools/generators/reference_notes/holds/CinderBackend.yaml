volumes_left:
  cause: [NotEmpty]
  edit: You [deleted the backend](../guides/cinder-maintenance.md#detach-a-backend) while it has volumes.
  why: Cinder could no longer manage them.
  proceed: Move or delete the volumes, or force it. The service keeps running meanwhile. Deleting the whole Cinder or its namespace never waits.
missing_key:
  cause: [WaitingForCredentials]
  edit: You edited a running backend, and `rbd.keySecretRef` names no usable key.
  why: A typo would stop the volume service.
  proceed: Correct the name, or create the Secret. You cannot force it.
stranded_volumes:
  cause: [StrandsData]
  edit: You changed `rbd.pool`, `rbd.monitors`, `nfs.server` or `nfs.path`, and the volumes are not on the new storage, or the test cannot tell.
  why: Volumes do not move. Cinder could no longer use them, and deleting them would leave their data behind.
  proceed: Revert the edit, attach the new storage as another backend, and move the volumes. Or delete them, or force it.
failed_storage_test:
  cause: [CephKeyHeldBack, StorageHeldBack]
  edit: You changed the monitors, user, key, pool, export or mount options, and Job `<cinder>-volume-<name>-key-check` cannot write to the storage.
  why: The volume service would go down.
  proceed: Correct the settings, or force them. The backend's other edits wait with them.
running_moves:
  cause: [WaitingForMoves]
  edit: An edit of the backend or its Cinder restarts the volume service while volumes are moving from or to it.
  why: The restart would interrupt those moves.
  proceed: Wait, at most for the Cinder's `volume.moveWaitSeconds`, or force it.
unreadable_options:
  cause: [ConfigError]
  edit: Cinder cannot read a value in `extraOptions`.
  why: The volume service would fail.
  proceed: Write the value as the message says. You cannot force it. The rest of the edit rolls out.
lost_limits:
  cause: [UnsafeEdit]
  edit: "`extraOptions` loses a `reserved_percentage`, `max_over_subscription_ratio` or `filter_function` that was stricter than the default."
  why: The backend would take more volumes.
  proceed: Restore the line, write the default that the message shows, or force it. The rest of the edit rolls out.
