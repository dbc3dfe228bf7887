# Samples that fire each alert, in promtool's notation: `A+BxN` starts at A and grows by B for N minutes, and `_` is a
# missing sample. Time starts at 0. The test adds each metric's remaining labels, and those of the target.
MoorageResourceFailing: {moorage_resource_health verdict=Failing: 1x120}
MoorageChangeHeldBack: {moorage_resource_change_held: 1x120}
MoorageNoLeader: {leader_election_master_status: 0x120}
MoorageReconcileErrors: {controller_runtime_reconcile_errors_total: 0+1x120}
MoorageQueueGrows: {workqueue_depth: 21x120}
MoorageWorkerStuck: {workqueue_longest_running_processor_seconds: 0+60x120}
MoorageAPIServerRefuses: {rest_client_requests_total code=403: 0+6x120}
MoorageWatchesFail: {moorage_watch_failures_total: 0+1x120}
MoorageWebhookFails: {controller_runtime_webhook_requests_total code=500: 0+1x120}
MoorageTargetClusterUnavailable: {moorage_target_cluster_up: 0x120}
MoorageEventsDropped: {moorage_events_dropped_total: 0+1x120}

KeystoneStepRefused: {keystone_operator_reconcile_errors_total: 0+1x120}
KeystoneDBSyncFailed: {keystone_operator_db_sync_total result=failure: _x5 1x120}
KeystoneKeysNotRotated: {keystone_operator_key_rotation_age_seconds: 1300000x120}
KeystoneSAMLCertificateEnds: {moorage_keystone_saml_sp_certificate_expiry_timestamp_seconds: 2500000x120}

IdentityBackendNotReady: {keystone_operator_identity_backend_ready: 0x120}
ExternalKeystoneNotReady: {keystone_operator_external_keystone_ready: 0x120}
IdentityBackendDirectoryProbeFailing: {keystone_operator_identity_backend_directory_reachable: 0x120}
IdentityBackendDirectoryCertificateExpires:
  keystone_operator_identity_backend_directory_certificate_expiry_timestamp_seconds: 600000x120
IdentityBackendMetadataStale: {keystone_operator_identity_backend_metadata_age_seconds: 7300+60x120}
IdentityBackendCertificateEnds: {keystone_operator_identity_backend_certificate_expiry_timestamp_seconds: 600000x120}
IdentityBackendAsksTooMuch: {keystone_operator_identity_backend_requests_total method=PUT: 0+12x120}

PocketIDInstanceNotReady: {pocketid_operator_resource_ready kind=PocketIDInstance: 0x120}
PocketIDResourceNotReady: {pocketid_operator_resource_ready kind=PocketIDUser: 0x120}
PocketIDRequestsFail:
  pocketid_operator_pocketid_api_requests_total result=error: 0+2x120
  pocketid_operator_pocketid_api_requests_total result=success: 0+8x120
PocketIDSlow:
  pocketid_operator_pocketid_api_request_duration_seconds_bucket le=5: 0+1x120
  pocketid_operator_pocketid_api_request_duration_seconds_bucket le=+Inf: 0+1x120
PocketIDDeletedElsewhere: {pocketid_operator_external_deletions_total: 0x10 1x120}
PocketIDRotationFails: {pocketid_operator_oidcclient_secret_rotations_total result=error: 0+1x120}
PocketIDRotationOverdue:
  pocketid_operator_oidcclient_next_rotation_timestamp_seconds: -90000x120
  pocketid_operator_oidcclient_rotation_enabled: 1x120
PocketIDRotationWindowMissed: {pocketid_operator_oidcclient_rotation_deferred_total reason=window_missed: _x5 1x120}
PocketIDRotationWindowUnreadable: {pocketid_operator_oidcclient_rotation_deferred_total reason=window_error: _x5 1x120}
PocketIDClientSecretsPileUp: {pocketid_operator_oidcclient_secrets: 16x120}
PocketIDClientCouldRequirePKCE: {pocketid_operator_oidcclient_pkce_supported: 1x1500}

MoorageDelegationDependencyDown: {moorage_delegation_dependency_failures_total: 0+1x120}
MoorageDelegationManyGrantsPaused: {moorage_delegation_grants_paused_total reason=role_lost: 0x10 20x120}
MoorageDelegationManyGrantsDisabled: {moorage_delegation_grants_disabled_total reason=role_lost: 0x10 20x120}
MoorageDelegationAuditEventsLost: {moorage_delegation_audit_events_lost_total: 0x10 1x120}
MoorageDelegationDiskAlmostFull: {moorage_delegation_disk_free_bytes: 14x120, moorage_delegation_disk_size_bytes: 100x120}
MoorageDelegationAuditCopiesLost: {moorage_delegation_audit_copies_lost_total: 0x10 1x120}
MoorageDelegationManyRefusals: {moorage_delegation_refusals_not_audited_total: 0x10 1x120}
MoorageDelegationAssertionReplayed: {moorage_delegation_assertion_replays_total: 0x10 1x120}
MoorageDelegationSlow:
  moorage_delegation_request_duration_seconds_bucket operation=issue_token le=5: 0+1x120
  moorage_delegation_request_duration_seconds_bucket operation=issue_token le=+Inf: 0+1x120

CinderBackendDown: {moorage_cinder_backend_up: 0x120}
CinderBackendAlmostFull: {moorage_cinder_backend_free_bytes: 9x120, moorage_cinder_backend_capacity_bytes: 100x120}
CinderBackendDetachStuck: {moorage_cinder_backend_detaching: 1x120}
CinderNeedsRepair: {moorage_cinder_findings level=broken: 1x120}
CinderDBSyncFailed: {cinder_operator_db_sync_total result=failure: _x5 1x120}
CinderDBPurgeFailed: {cinder_operator_db_purge_failed: 1x120}
CinderStepRefused: {cinder_operator_reconcile_errors_total: 0+1x120}
