# Alert rules for Prometheus. docs/reference/alerts.md explains each alert. Scrape Moorage with `honor_labels: true`.
#
# Three patterns recur:
# - `and on (instance) moorage_operator_info`: other Kubernetes controllers export metrics with the same names.
# - `unless on (instance) leader_election_master_status == 0`: a former leader keeps its last values.
# - `or (X unless X offset 1h)`: a counter's series appears with its first event, which increase() does not count.
groups:
  - name: moorage-operator
    rules:
      - alert: MoorageResourceFailing
        expr: max by (kind, namespace, name) (moorage_resource_health{verdict="Failing", reason!~"InstanceFailing|KeystoneFailing"})
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/reference/alerts.md#moorageresourcefailing
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} does not work for its users."
          description: >-
            Run moorage status {{ $labels.kind }} {{ $labels.name }} -n {{ $labels.namespace }} for the cause and the
            next command.
      - alert: MoorageChangeHeldBack
        expr: max by (kind, namespace, name) (moorage_resource_change_held)
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragechangeheldback
          summary: A change of {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} is held back.
          description: >-
            The previous settings stay in effect. Run moorage status {{ $labels.kind }} {{ $labels.name }} -n {{
            $labels.namespace }} for the field to correct.
      - alert: MoorageNoLeader
        expr: >-
          max by (name) (leader_election_master_status and on (instance) moorage_operator_info) < 1
          or absent(leader_election_master_status and on (instance) moorage_operator_info)
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragenoleader
          summary: The operator has no leader, so nothing is reconciled.
          description: >-
            Running services are unaffected. Check that the operator's pods run and reach the API server, and who
            holds the Lease.
      - alert: MoorageReconcileErrors
        expr: >-
          sum by (controller) (rate(controller_runtime_reconcile_errors_total[10m]) and on (instance) moorage_operator_info) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragereconcileerrors
          summary: Reconciles of controller {{ $labels.controller }} are failing.
          description: >-
            They are retried with backoff. Run moorage status -A for the affected resources, and read the leader's
            log.
      - alert: MoorageQueueGrows
        expr: min_over_time(workqueue_depth[15m]) > 20 and on (instance) moorage_operator_info
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragequeuegrows
          summary: The work queue of controller {{ $labels.name }} has stayed above 20 resources.
          description: >-
            Changes take effect late. Check the reconcile duration and the latency of Keystone and the API server, or
            raise moorage run --workers.
      - alert: MoorageWorkerStuck
        expr: workqueue_longest_running_processor_seconds > 300 and on (instance) moorage_operator_info
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#moorageworkerstuck
          summary: A reconcile of controller {{ $labels.name }} has run for more than five minutes.
          description: Read the leader's log. Restarting the replica is safe.
      - alert: MoorageAPIServerRefuses
        expr: >-
          sum by (code) (
          rate(rest_client_requests_total{code=~"401|403|5..|<error>"}[10m]) and on (instance) moorage_operator_info
          ) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#moorageapiserverrefuses
          summary: The operator's requests to the API server fail with {{ $labels.code }}.
          description: >-
            For 401 or 403, apply this version's RBAC rules (moorage crds). Otherwise check the API server and the
            network.
      - alert: MoorageWatchesFail
        expr: sum by (instance) (increase(moorage_watch_failures_total[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragewatchesfail
          summary: Replica {{ $labels.instance }} keeps losing its watches of the API server.
          description: >-
            It notices edits late, or cannot lead. Look for "cannot watch" in its log, and check the network path to the
            API server.
      - alert: MoorageWebhookFails
        expr: >-
          sum by (webhook) (
          rate(controller_runtime_webhook_requests_total{code=~"5.."}[10m]) and on (instance) moorage_operator_info
          ) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragewebhookfails
          summary: The admission webhook {{ $labels.webhook }} fails, so resources of its kind cannot be changed.
          description: >-
            Read the leader's log. In an emergency, delete both webhook configurations named moorage, and apply them
            again (moorage crds) after the fix. Schema validation continues without them.
      - alert: MoorageTargetClusterUnavailable
        expr: moorage_target_cluster_up == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragetargetclusterunavailable
          summary: Resources in {{ $labels.namespace }} cannot use target cluster {{ $labels.target_cluster }}.
          description: >-
            Changes and key rotations wait, and the metrics of these resources show their last known state. Run moorage status for the
            cause, then check the registration Secret and the target's API server.
      - alert: MoorageEventsDropped
        expr: sum by (cause) (increase(moorage_events_dropped_total[30m])) > 0
        for: 30m
        labels: {severity: info}
        annotations:
          runbook_url: docs/reference/alerts.md#moorageeventsdropped
          summary: Events were not written ({{ $labels.cause }}).
          description: >-
            Conditions are unaffected. For the cause refused, apply this version's RBAC rules (moorage crds). For full
            or spam, look for a resource that changes constantly.

  - name: moorage-keystone
    rules:
      - alert: KeystoneStepRefused
        expr: sum by (sub_reconciler, condition_type) (increase(keystone_operator_reconcile_errors_total[30m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#keystonesteprefused
          summary: Step {{ $labels.sub_reconciler }} of a Keystone is refused ({{ $labels.condition_type }}).
          description: >-
            Run moorage status -A. With ForeignObject, rename or delete the object that has the same name. With
            WriteRefused, check quotas, admission policies and RBAC.
      - alert: KeystoneDBSyncFailed
        expr: >-
          increase(keystone_operator_db_sync_total{result="failure"}[1h]) > 0
          or (keystone_operator_db_sync_total{result="failure"} unless keystone_operator_db_sync_total{result="failure"} offset 1h)
        labels: {severity: critical}
        annotations:
          runbook_url: docs/reference/alerts.md#keystonedbsyncfailed
          summary: The database migration of Keystone {{ $labels.namespace }}/{{ $labels.keystone }} failed.
          description: >-
            Existing pods keep running, and an upgrade waits. The DatabaseReady condition has the Job's last output
            (moorage tree Keystone {{ $labels.keystone }} -n {{ $labels.namespace }}). The Job is retried after a
            minute.
      - alert: KeystoneKeysNotRotated
        expr: keystone_operator_key_rotation_age_seconds > 15 * 86400 unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#keystonekeysnotrotated
          summary: The {{ $labels.key_type }} keys of Keystone {{ $labels.namespace }}/{{ $labels.keystone }} have missed two weekly rotations.
          description: >-
            Check FernetKeysReady, CredentialKeysReady and suspend. Raise this threshold if rotationSchedule is less
            frequent than weekly.
      - alert: KeystoneSAMLCertificateEnds
        expr: >-
          moorage_keystone_saml_sp_certificate_expiry_timestamp_seconds - time() < 30 * 86400
          unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#keystonesamlcertificateends
          summary: >-
            The SAML certificate of Keystone {{ $labels.namespace }}/{{ $labels.keystone }} expires in {{ $value |
            humanizeDuration }}.
          description: >-
            Identity providers may refuse logins after that. For a generated key pair, follow the rollover in
            docs/guides/saml.md. Otherwise renew the certificate in its Secret.

  - name: moorage-identity-backends
    rules:
      - alert: IdentityBackendNotReady
        expr: keystone_operator_identity_backend_ready == 0 unless on (instance) leader_election_master_status == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#identitybackendnotready
          summary: Identity backend {{ $labels.namespace }}/{{ $labels.backend }} has not been ready for 15 minutes.
          description: Run moorage status -n {{ $labels.namespace }} for the cause, and see docs/guides/not-ready.md.
      - alert: ExternalKeystoneNotReady
        expr: keystone_operator_external_keystone_ready == 0 unless on (instance) leader_election_master_status == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#externalkeystonenotready
          summary: ExternalKeystone {{ $labels.namespace }}/{{ $labels.keystone }} has not been ready for 15 minutes.
          description: >-
            Its backends are neither changed nor checked. Run moorage status -n {{ $labels.namespace }} for the cause, and see
            docs/guides/existing-cloud.md.
      - alert: IdentityBackendDirectoryProbeFailing
        expr: keystone_operator_identity_backend_directory_reachable == 0 unless on (instance) leader_election_master_status == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#identitybackenddirectoryprobefailing
          summary: The LDAP probe of backend {{ $labels.namespace }}/{{ $labels.backend }} is failing.
          description: >-
            Run moorage status -n {{ $labels.namespace }} for the cause. With reason ChangeHeldBack, Keystone still uses the previous
            configuration. Otherwise, users of this directory may be unable to log in. See docs/guides/ldap.md.
      - alert: IdentityBackendDirectoryCertificateExpires
        expr: >-
          keystone_operator_identity_backend_directory_certificate_expiry_timestamp_seconds - time() < 14 * 86400
          unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#identitybackenddirectorycertificateexpires
          summary: >-
            An LDAP server's certificate for backend {{ $labels.namespace }}/{{ $labels.backend }} expires in {{ $value |
            humanizeDuration }}.
          description: Logins through that server fail afterwards. Renew the certificate on the server.
      - alert: IdentityBackendMetadataStale
        expr: keystone_operator_identity_backend_metadata_age_seconds > 2 * 3600 unless on (instance) leader_election_master_status == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#identitybackendmetadatastale
          summary: The provider's metadata of backend {{ $labels.namespace }}/{{ $labels.backend }} is {{ $value | humanizeDuration }} old.
          description: >-
            The hourly fetch is failing. Logins use the last good document until the provider changes its signing key
            or validUntil passes. Read the operator's log, and check DNS, routing, certificates and
            --allow-private-networks.
      - alert: IdentityBackendCertificateEnds
        expr: >-
          keystone_operator_identity_backend_certificate_expiry_timestamp_seconds - time() < 7 * 86400
          unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: critical}
        annotations:
          runbook_url: docs/reference/alerts.md#identitybackendcertificateends
          summary: >-
            The SAML certificate of backend {{ $labels.namespace }}/{{ $labels.backend }} expires in {{ $value |
            humanizeDuration }}.
          description: >-
            Identity providers may refuse logins after that. For a generated key pair, follow the rollover in
            docs/guides/saml.md. Otherwise renew the certificate in its Secret.
      - alert: IdentityBackendAsksTooMuch
        expr: >-
          sum by (namespace, backend) (rate(keystone_operator_identity_backend_requests_total{method!~"GET|login"}[15m])) > 0.1
        for: 30m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#identitybackendaskstoomuch
          summary: Backend {{ $labels.namespace }}/{{ $labels.backend }} keeps writing to Keystone.
          description: >-
            Another operator or script probably changes the same objects. See the backend's events (moorage tree).

  - name: moorage-pocketid
    rules:
      - alert: PocketIDInstanceNotReady
        expr: >-
          pocketid_operator_resource_ready{kind="PocketIDInstance"} == 0
          unless on (instance) leader_election_master_status == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/reference/alerts.md#pocketidinstancenotready
          summary: Pocket-ID {{ $labels.namespace }}/{{ $labels.name }} cannot be used by the operator.
          description: >-
            Rotations, repairs and new clients wait. Logins continue while the server runs. Run moorage status -n {{
            $labels.namespace }} for the cause.
      - alert: PocketIDResourceNotReady
        expr: >-
          pocketid_operator_resource_ready{kind!="PocketIDInstance"} == 0
          unless on (instance) leader_election_master_status == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#pocketidresourcenotready
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} has not been ready for 15 minutes."
          description: >-
            Run moorage status -n {{ $labels.namespace }} for the cause, and see docs/guides/not-ready.md.
      - alert: PocketIDRequestsFail
        expr: >-
          sum by (operation) (rate(pocketid_operator_pocketid_api_requests_total{result="error"}[10m])) > 0.01
          and sum by (operation) (rate(pocketid_operator_pocketid_api_requests_total{result="error"}[10m]))
          > 0.1 * sum by (operation) (rate(pocketid_operator_pocketid_api_requests_total[10m]))
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#pocketidrequestsfail
          summary: More than 10% of {{ $labels.operation }} requests to Pocket-ID fail.
          description: >-
            Run moorage status -A for the server's response. 401 means a changed API key, 403 a missing scope, and 429
            a rate limit. For 5xx, read the server's log.
      - alert: PocketIDSlow
        expr: >-
          histogram_quantile(0.95, sum by (operation, le) (rate(pocketid_operator_pocketid_api_request_duration_seconds_bucket{operation!="update_oidc_client"}[10m]))) > 2
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#pocketidslow
          summary: >-
            More than 5% of {{ $labels.operation }} requests to Pocket-ID take over {{ $value | humanizeDuration }}.
          description: >-
            Check the server, its database and the network. Client updates are excluded, because they may download a
            logo.
      - alert: PocketIDDeletedElsewhere
        expr: sum by (kind) (increase(pocketid_operator_external_deletions_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#pocketiddeletedelsewhere
          summary: Declared objects of kind {{ $labels.kind }} were deleted in Pocket-ID.
          description: >-
            They are recreated. A client gets a new secret and, without clientID, a new ID, so its application must
            read the Secret again. See the events ClientLost and DeletedElsewhere.
      - alert: PocketIDRotationFails
        expr: sum by (namespace, name, trigger) (increase(pocketid_operator_oidcclient_secret_rotations_total{result="error"}[30m])) > 0
        for: 30m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/reference/alerts.md#pocketidrotationfails
          summary: >-
            The secret of client {{ $labels.namespace }}/{{ $labels.name }} cannot be generated or stored ({{
            $labels.trigger }}).
          description: >-
            The stored secret is kept while it works. Run moorage tree PocketIDOIDCClient {{ $labels.name }} -n {{
            $labels.namespace }} for the cause.
      - alert: PocketIDRotationOverdue
        expr: >-
          (time() - pocketid_operator_oidcclient_next_rotation_timestamp_seconds > 86400
          and on (namespace, name, instance) pocketid_operator_oidcclient_rotation_enabled == 1)
          unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#pocketidrotationoverdue
          summary: The secret of client {{ $labels.namespace }}/{{ $labels.name }} should have been replaced {{ $value | humanizeDuration }} ago.
          description: >-
            See the event RotationDeferred, and check the window and minSpacing. Raise this threshold if windows are
            more than a day apart.
      - alert: PocketIDRotationWindowMissed
        expr: >-
          sum by (namespace, name) (
          increase(pocketid_operator_oidcclient_rotation_deferred_total{reason="window_missed"}[1h]) > 0
          or (pocketid_operator_oidcclient_rotation_deferred_total{reason="window_missed"}
          unless pocketid_operator_oidcclient_rotation_deferred_total{reason="window_missed"} offset 1h)
          ) > 0
        labels: {severity: info}
        annotations:
          runbook_url: docs/reference/alerts.md#pocketidrotationwindowmissed
          summary: Client {{ $labels.namespace }}/{{ $labels.name }} missed its rotation window.
          description: >-
            The operator was down, or minSpacing left no time for this client. Lengthen the window, or rotate now
            (docs/guides/pocketid-rotation.md).
      - alert: PocketIDRotationWindowUnreadable
        expr: >-
          sum by (namespace, name) (
          increase(pocketid_operator_oidcclient_rotation_deferred_total{reason="window_error"}[1h]) > 0
          or (pocketid_operator_oidcclient_rotation_deferred_total{reason="window_error"}
          unless pocketid_operator_oidcclient_rotation_deferred_total{reason="window_error"} offset 1h)
          ) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#pocketidrotationwindowunreadable
          summary: The rotation window of client {{ $labels.namespace }}/{{ $labels.name }} cannot be used, so its secret is never replaced.
          description: Fix spec.clientSecretRotation.window as the Ready condition describes.
      - alert: PocketIDClientSecretsPileUp
        expr: pocketid_operator_oidcclient_secrets > 15 unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#pocketidclientsecretspileup
          summary: Client {{ $labels.namespace }}/{{ $labels.name }} has {{ $value }} of its 20 possible secrets.
          description: >-
            Shorten clientSecretOverlap. With storeClientSecret false, delete old secrets in Pocket-ID yourself.
      - alert: PocketIDClientCouldRequirePKCE
        expr: pocketid_operator_oidcclient_pkce_supported == 1 unless on (instance) leader_election_master_status == 0
        for: 24h
        labels: {severity: info}
        annotations:
          runbook_url: docs/reference/alerts.md#pocketidclientcouldrequirepkce
          summary: Client {{ $labels.namespace }}/{{ $labels.name }} uses PKCE, and nothing requires it.
          description: Set spec.pkceEnabled, so that a request without it is refused.

  - name: moorage-delegation
    rules:
      - alert: MoorageDelegationDependencyDown
        expr: sum by (instance, dependency) (rate(moorage_delegation_dependency_failures_total[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragedelegationdependencydown
          summary: Delegation node {{ $labels.instance }} cannot use {{ $labels.dependency }}.
          description: Run `moorage delegation check` on the node.
      - alert: MoorageDelegationManyGrantsPaused
        expr: sum(increase(moorage_delegation_grants_paused_total{reason=~"role_lost|grantor_disabled"}[15m])) >= 10
        for: 0m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragedelegationmanygrantspaused
          summary: A change in Keystone paused many grants.
          description: If it was a mistake, revert it before grace_period ends. `moorage delegation grant list` shows the reasons.
      - alert: MoorageDelegationManyGrantsDisabled
        expr: sum(increase(moorage_delegation_grants_disabled_total{reason=~"role_lost|grantor_disabled"}[15m])) >= 10
        for: 0m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragedelegationmanygrantsdisabled
          summary: A change in Keystone disabled many grants permanently.
          description: List them with `moorage delegation grant list --disabled`. Their owners must create new ones.
      - alert: MoorageDelegationAuditEventsLost
        expr: increase(moorage_delegation_audit_events_lost_total[15m]) > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragedelegationauditeventslost
          summary: Delegation node {{ $labels.instance }} could not write audit events.
          description: Check the free space and permissions of the audit directory.
      - alert: MoorageDelegationDiskAlmostFull
        expr: moorage_delegation_disk_free_bytes / moorage_delegation_disk_size_bytes < 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragedelegationdiskalmostfull
          summary: The {{ $labels.volume }} volume of delegation node {{ $labels.instance }} has less than 15% free.
          description: >-
            The node stops issuing tokens shortly before it is full. Enlarge the volume, or set or lower
            audit_retention_days.
      - alert: MoorageDelegationAuditCopiesLost
        expr: increase(moorage_delegation_audit_copies_lost_total[15m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragedelegationauditcopieslost
          summary: Delegation node {{ $labels.instance }} could not copy audit events to standard output.
          description: Check the log collector. The events are still in the audit directory.
      - alert: MoorageDelegationManyRefusals
        expr: increase(moorage_delegation_refusals_not_audited_total[15m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragedelegationmanyrefusals
          summary: A caller was refused so many changes that not all of them were audited.
          description: Find the caller with `moorage delegation audit --since 1h` on node {{ $labels.instance }}.
      - alert: MoorageDelegationAssertionReplayed
        expr: increase(moorage_delegation_assertion_replays_total[15m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragedelegationassertionreplayed
          summary: A JWT-SVID was replayed at delegation node {{ $labels.instance }}.
          description: Check `moorage delegation audit` for a service that reuses its SVIDs, or for a stolen one.
      - alert: MoorageDelegationSlow
        expr: histogram_quantile(0.95, sum by (le) (rate(moorage_delegation_request_duration_seconds_bucket{operation="issue_token"}[5m]))) > 2
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#mooragedelegationslow
          summary: More than 5% of token requests take over two seconds.
          description: Check the latency of Keystone, the store and the audit disk.

  - name: moorage-cinder
    rules:
      - alert: CinderBackendDown
        expr: moorage_cinder_backend_up == 0 unless on (instance) leader_election_master_status == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/reference/alerts.md#cinderbackenddown
          summary: The volume service of Cinder backend {{ $labels.namespace }}/{{ $labels.backend }} is down.
          description: >-
            Volumes on it cannot be created, attached or deleted. Run moorage status -n {{ $labels.namespace }} for the cause. The
            service recovers by itself once the cause is fixed.
      - alert: CinderBackendAlmostFull
        expr: >-
          moorage_cinder_backend_free_bytes / moorage_cinder_backend_capacity_bytes < 0.1
          unless on (instance) leader_election_master_status == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#cinderbackendalmostfull
          summary: Cinder backend {{ $labels.namespace }}/{{ $labels.backend }} has less than 10% of its capacity free.
          description: >-
            Volumes are thin-provisioned, so writes to existing volumes fail when the pool or export is full. Add capacity, or
            delete volumes and snapshots.
      - alert: CinderBackendDetachStuck
        expr: moorage_cinder_backend_detaching == 1 unless on (instance) leader_election_master_status == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#cinderbackenddetachstuck
          summary: Cinder backend {{ $labels.namespace }}/{{ $labels.backend }} has been detaching for 15 minutes.
          description: >-
            Run moorage status -n {{ $labels.namespace }} to see what it waits for. If the service-remove Job failed, fix the
            cause and delete the Job to retry.
      - alert: CinderNeedsRepair
        expr: moorage_cinder_findings{level="broken"} > 0 unless on (instance) leader_election_master_status == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#cinderneedsrepair
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} has the finding {{ $labels.finding }}."
          description: >-
            Run moorage status {{ $labels.kind }} {{ $labels.name }} -n {{ $labels.namespace }} for the affected volumes,
            types or hosts, and the repair.
      - alert: CinderDBSyncFailed
        expr: >-
          increase(cinder_operator_db_sync_total{result="failure"}[1h]) > 0
          or (cinder_operator_db_sync_total{result="failure"} unless cinder_operator_db_sync_total{result="failure"} offset 1h)
        labels: {severity: critical}
        annotations:
          runbook_url: docs/reference/alerts.md#cinderdbsyncfailed
          summary: The database migration of Cinder {{ $labels.namespace }}/{{ $labels.cinder }} failed.
          description: >-
            Existing pods keep running, and the installation or upgrade waits. The DatabaseReady condition has the Job's last
            output (moorage tree Cinder {{ $labels.cinder }} -n {{ $labels.namespace }}).
      - alert: CinderDBPurgeFailed
        expr: cinder_operator_db_purge_failed == 1 unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#cinderdbpurgefailed
          summary: The last database purge of Cinder {{ $labels.namespace }}/{{ $labels.cinder }} failed.
          description: >-
            Rows of deleted resources accumulate. The DBPurgeReady condition has the Job's last output (moorage tree Cinder {{
            $labels.cinder }} -n {{ $labels.namespace }}).
      - alert: CinderStepRefused
        expr: sum by (sub_reconciler, condition_type) (increase(cinder_operator_reconcile_errors_total[30m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/reference/alerts.md#cindersteprefused
          summary: Step {{ $labels.sub_reconciler }} of a Cinder is refused ({{ $labels.condition_type }}).
          description: >-
            Run moorage status -A. With ForeignObject, rename or delete the object that has the same name. With WriteRefused,
            check quotas, admission policies and RBAC.
