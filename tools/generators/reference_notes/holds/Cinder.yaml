invalid_spec:
  cause: [ConfigError]
  edit: An invalid `database`, `gateway`, `dbPurge.schedule` or `podDisruptionBudget` was stored while the webhook was down.
  why: Moorage would build workloads from settings that admission refuses.
  proceed: Correct the field. You cannot force it.
unrenderable_settings:
  cause: [ConfigError, WaitingForDelegationCA]
  edit: Moorage cannot build the configuration, for example because an option in `extraConfig` is unreadable, or the policy's ConfigMap or the delegation's CA is missing.
  why: The services would not start, or would run without their policy.
  proceed: Correct the field, or create the object. You cannot force it.
lost_lines:
  cause: [UnsafeEdit]
  edit: >-
    The edit loses a rule of `policyOverrides`, a restricting option of `extraConfig`, `keyManager` or `fixed_key`. Or it changes `fixed_key`,
    `volume_name_template` or `snapshot_name_template`.
  why: The default may allow more, or existing volumes would become unreadable or could not be found.
  proceed: Restore the line, write the default that the message shows, or force it. The rest of the edit rolls out.
omitted_network_policy:
  cause: [UnsafeEdit]
  edit: The edit loses `networkPolicy`.
  why: Every pod could connect to Cinder.
  proceed: Restore the lines, or force it. While the NetworkPolicy is kept, it does not follow other edits.
database_connection:
  cause: [TrialFailed, UnsafeEdit, WaitingForDBCredentials, MissingCertificateRefs, ClusterNotReady]
  edit: You changed `database` or its Secret, and Job `<name>-trial-database` cannot log in. Or the edit loses its TLS settings, or its Secret or cluster is not ready.
  why: Cinder would lose its database, or reach it with weaker TLS.
  proceed: Correct the settings. You can force a failed test or a lost line, but not a missing Secret or cluster.
broker_connection:
  cause: [TrialFailed, UnsafeEdit, WaitingForMessagingCredentials, ConfigError]
  edit: >-
    You changed `messaging` or its Secret, and Job `<name>-trial-broker` cannot log in to the first broker that responds, or cannot declare a queue. Or the
    edit loses `messaging.tls`, or its Secret or virtual host is unusable.
  why: The services could not reach each other, or the broker's password would travel in plain text.
  proceed: Correct the settings. You can force a failed test or a lost line, but not an unusable Secret or virtual host.
service_user:
  cause: [TrialFailed, WaitingForServiceUserCredentials]
  edit: >-
    You changed `keystoneEndpoint`, `serviceUser`, `region` or the password. After the bootstrap, Job `<name>-trial-identity` cannot log in, lacks the role,
    or cannot validate a token at the catalog's endpoint. Or the Secret is missing.
  why: The API would refuse every request.
  proceed: Correct the settings. You can force a failed test, but not a missing Secret.
refused_release:
  cause: [ImageReleaseMismatch, VersionParseError, DowngradeNotSupported, UpgradePathInvalid, UpgradeTargetChanged]
  edit: "`openStackRelease` differs from the tag of `image`, goes back, skips too many releases, or changes after an upgrade has migrated the schema."
  why: The release could damage the database.
  proceed: Declare a [supported step](../guides/cinder-upgrade.md). You cannot force it, but the message of a downgrade names the annotation that allows it.
image_awaits_database:
  cause: [WaitingForDatabase, ClusterNotReady, CRDNotInstalled]
  edit: You changed `image` while the database cluster is not ready, or while a move to another database server is pending.
  why: The migration would run on an unhealthy cluster, or on the server that you are leaving.
  proceed: Repair the cluster, or finish the move. You cannot force it.
failed_image_test:
  cause: [TrialFailed]
  edit: You changed `image`, and Job `<name>-trial-image` cannot [load the drivers, or refuses the schema](../guides/cinder-upgrade.md).
  why: A migration cannot be undone, so the image is held even if the one in effect fails too.
  proceed: Correct or revert `image`, or force it.
existing_database:
  cause: [ExistingDatabase]
  edit: "`database` names another server, which is empty or lacks the current records of some volumes, snapshots or backups."
  why: Cinder would lose track of them. If the server in effect is down, Moorage cannot compare the records, and holds only an empty database.
  proceed: Copy the current data. You can force outdated records, and other findings [need your consent](../guides/keystone-existing-database.md).
failed_migration:
  cause: [DBSyncFailed, ExpandFailed]
  edit: You changed `image` or `database`, and the Job that checks or migrates the schema failed.
  why: The services would run on a schema that does not fit them.
  proceed: Fix the cause in the message. Moorage repeats the Job, and you cannot force it.
failing_scheduler:
  cause: [WaitingForScheduler]
  edit: The scheduler fails with the new image or configuration.
  why: The other services would fail too, and the API would still become ready.
  proceed: Correct or revert the edit. You cannot force it.
paused_upgrade:
  cause: [UpgradePaused]
  edit: A volume or backup service that worked before fails with the new `image`.
  why: The remaining services would get that image too.
  proceed: Repair the service, revert `image`, or force it. Other edits still roll out.
backup_target:
  cause: [WaitingForCredentials, ConfigError, StrandsData, CephKeyHeldBack, StorageHeldBack]
  edit: You changed `backup.ceph` or its key, and one of the checks of a CinderBackupBackend objects.
  why: Backups would fail, or existing ones could not be restored.
  proceed: See the row with the same cause for a CinderBackupBackend. Force it on the Cinder.
backups_left:
  cause: [NotEmpty]
  edit: You [removed the backup target](../guides/cinder-backups.md#detach-or-replace-the-target) while it has backups.
  why: They could be neither restored nor deleted.
  proceed: Declare the target again, delete the backups, or force it on the Cinder. The backup service keeps running meanwhile.
