# Alert rules for Prometheus (a rule file; for the Prometheus Operator put `groups` below `spec` of a PrometheusRule).
# What each alert means and what to do: docs/guides/operations.md. A replica that does not lead keeps its last numbers of
# objects, hence `unless on (instance) leader_election_master_status == 0`.
groups:
  - name: moorage-operator
    rules:
      - alert: MoorageNoLeader
        expr: max by (name) (leader_election_master_status) < 1 or absent(leader_election_master_status)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No replica of the operator leads, so nothing is reconciled.
          description: >-
            What is attached goes on working. See whether the pods of the operator run and reach the API server
            (kubectl -n moorage-system get pods, then their logs), and who holds the Lease.
      - alert: MoorageReconcileErrors
        expr: sum by (controller) (rate(controller_runtime_reconcile_errors_total[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Passes of controller {{ $labels.controller }} fail.
          description: >-
            A pass that fails is tried again with growing pauses. moorage status -A names the resources that are not ready; the log of
            the leading replica has the error. A resource that waits for something does not count here.
      - alert: MoorageQueueGrows
        expr: min_over_time(workqueue_depth[15m]) > 20
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: More than 20 resources wait for controller {{ $labels.name }}, and the queue never got shorter than that.
          description: >-
            Changes take effect late. Look at the length of passes (dashboard, Operator); slow answers of Keystone or the API server are the
            usual cause. moorage run --workers raises the number of passes at once.
      - alert: MoorageWorkerStuck
        expr: workqueue_longest_running_processor_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: One pass of controller {{ $labels.name }} has lasted more than five minutes.
          description: >-
            Every request has a limit, so a pass ends by itself. The leader's log says what it works on. If it does not end, restart the replica:
            the next one goes on where this one was.
      - alert: MoorageAPIServerRefuses
        expr: sum by (code) (rate(rest_client_requests_total{code=~"401|403|5..|<error>"}[10m])) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The API server answers the operator with {{ $labels.code }}.
          description: >-
            With 401 or 403 apply the RBAC of this version (moorage crds); with 5xx or <error> look at the API server and the way to it.
      - alert: MoorageWebhookFails
        expr: sum by (webhook) (rate(controller_runtime_webhook_requests_total{code=~"5.."}[10m])) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The admission webhook {{ $labels.webhook }} fails, so resources of its kind cannot be changed.
          description: >-
            The leader's log has the error. The schema's own rules hold without webhooks: in need delete the two webhook configurations named
            moorage, and apply them again (moorage crds) when it is mended.
      - alert: MoorageTargetClusterUnavailable
        expr: moorage_target_cluster_up == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Resources in {{ $labels.namespace }} cannot use target cluster {{ $labels.target_cluster }}.
          description: >-
            Changes and key rotations wait, and the metrics of these resources show their last known state. Run moorage status for the
            cause, then check the registration Secret and the target's API server.
      - alert: MoorageEventsDropped
        expr: sum by (cause) (increase(moorage_events_dropped_total[30m])) > 0
        for: 30m
        labels: {severity: info}
        annotations:
          summary: Events were not written ({{ $labels.cause }}).
          description: Conditions are complete all the same. refused - apply the RBAC of this version (moorage crds); full and spam - too many at once, look what changes so often.

  - name: moorage-keystone
    rules:
      - alert: KeystoneStepRefused
        expr: sum by (sub_reconciler, condition_type) (increase(keystone_operator_reconcile_errors_total[30m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Step {{ $labels.sub_reconciler }} of a Keystone is refused ({{ $labels.condition_type }}).
          description: >-
            ForeignObject: an object of the wanted name belongs to somebody else; rename or delete it. WriteRefused: the API server's sentence
            stands in the condition (moorage tree Keystone NAME): quota, admission policy or RBAC.
      - alert: KeystoneDBSyncFailed
        expr: >-
          increase(keystone_operator_db_sync_total{result="failure"}[1h]) > 0
          or (keystone_operator_db_sync_total{result="failure"} unless keystone_operator_db_sync_total{result="failure"} offset 1h)
        labels: {severity: critical}
        annotations:
          summary: The database schema of Keystone {{ $labels.namespace }}/{{ $labels.keystone }} could not be made.
          description: >-
            The pods of before serve on; an upgrade stands still. DatabaseReady has the last words of the Job (moorage tree Keystone
            {{ $labels.keystone }} -n {{ $labels.namespace }}). Mend the account or the server; the Job is tried again after a minute.
      - alert: KeystoneKeysNotRotated
        expr: keystone_operator_key_rotation_age_seconds > 15 * 86400 unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.key_type }} keys of Keystone {{ $labels.namespace }}/{{ $labels.keystone }} have missed two weekly rotations.
          description: >-
            See FernetKeysReady or CredentialKeysReady, and whether suspend is set. Whoever rotates less often than weekly (rotationSchedule) raises the bound of this rule.
      - alert: KeystoneSAMLCertificateEnds
        expr: >-
          moorage_keystone_saml_sp_certificate_expiry_timestamp_seconds - time() < 30 * 86400
          unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The SAML certificate of Keystone {{ $labels.namespace }}/{{ $labels.keystone }} ends in {{ $value | humanizeDuration }}.
          description: >-
            Providers that look at its end refuse logins then. A pair of our own is rolled over in two steps without a break: annotate the
            backend with moorage.internal/saml-sp-rollover=stage, register the SP metadata, then switch. A consumed one is renewed by whoever makes it.

  - name: moorage-identity-backends
    rules:
      - alert: IdentityBackendNotReady
        expr: keystone_operator_identity_backend_ready == 0 unless on (instance) leader_election_master_status == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Identity backend {{ $labels.namespace }}/{{ $labels.backend }} has not been ready for 15 minutes.
          description: >-
            moorage status -n {{ $labels.namespace }} says the cause in one sentence; docs/guides/not-ready.md says what to do for each.
      - alert: ExternalKeystoneNotReady
        expr: keystone_operator_external_keystone_ready == 0 unless on (instance) leader_election_master_status == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: ExternalKeystone {{ $labels.namespace }}/{{ $labels.keystone }} has not been ready for 15 minutes.
          description: >-
            Its backends are neither changed nor checked. Run moorage status -n {{ $labels.namespace }} for the cause, and see
            docs/guides/existing-cloud.md.
      - alert: IdentityBackendDirectoryProbeFailing
        expr: keystone_operator_identity_backend_directory_reachable == 0 unless on (instance) leader_election_master_status == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The LDAP probe of backend {{ $labels.namespace }}/{{ $labels.backend }} is failing.
          description: >-
            Run moorage status -n {{ $labels.namespace }} for the cause. With reason ChangeHeldBack, Keystone still uses the previous
            configuration. Otherwise, users of this directory may be unable to log in. See docs/guides/ldap.md.
      - alert: IdentityBackendMetadataStale
        expr: keystone_operator_identity_backend_metadata_age_seconds > 2 * 3600 unless on (instance) leader_election_master_status == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The provider's metadata of backend {{ $labels.namespace }}/{{ $labels.backend }} is {{ $value | humanizeDuration }} old.
          description: >-
            It is fetched every hour; the last good document is in use, so logins go on until the provider changes its signing key or validUntil passes.
            The operator's log says why the fetch fails: name, route, certificate, --federation-metadata-allow-cidrs.
      - alert: IdentityBackendCertificateEnds
        expr: >-
          keystone_operator_identity_backend_certificate_expiry_timestamp_seconds - time() < 7 * 86400
          unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: Our SAML certificate of backend {{ $labels.namespace }}/{{ $labels.backend }} ends in {{ $value | humanizeDuration }}.
          description: As KeystoneSAMLCertificateEnds, with a week left.
      - alert: IdentityBackendAsksTooMuch
        expr: >-
          sum by (namespace, backend) (rate(keystone_operator_identity_backend_requests_total{method!~"GET|login"}[15m])) > 0.1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Backend {{ $labels.namespace }}/{{ $labels.backend }} changes Keystone again and again.
          description: >-
            A steady backend writes nothing. Somebody else changes the same objects: look at its events (moorage tree), and at other operators or scripts.

  - name: moorage-pocketid
    rules:
      - alert: PocketIDInstanceNotReady
        expr: >-
          pocketid_operator_resource_ready{kind="PocketIDInstance"} == 0
          unless on (instance) leader_election_master_status == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Pocket-ID {{ $labels.namespace }}/{{ $labels.name }} cannot be used by the operator.
          description: >-
            Nothing of it is reconciled: no rotation, no repair, no new client. What is there goes on working as long as the server does.
            moorage status -n {{ $labels.namespace }} says why: address, API key, version.
      - alert: PocketIDResourceNotReady
        expr: >-
          pocketid_operator_resource_ready{kind!="PocketIDInstance"} == 0
          unless on (instance) leader_election_master_status == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} has not been ready for 15 minutes."
          description: >-
            moorage status -n {{ $labels.namespace }} says the cause in one sentence; docs/guides/pocketid-not-ready.md says what to do for each.
      - alert: PocketIDRequestsFail
        expr: >-
          sum by (operation) (rate(pocketid_operator_pocketid_api_requests_total{result="error"}[10m])) > 0.01
          and sum by (operation) (rate(pocketid_operator_pocketid_api_requests_total{result="error"}[10m]))
          > 0.1 * sum by (operation) (rate(pocketid_operator_pocketid_api_requests_total[10m]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: More than one in ten requests {{ $labels.operation }} to Pocket-ID fail.
          description: >-
            The conditions have the server's own sentence (moorage status -A). 401: the API key was changed; 429: another program asks too much;
            5xx: the server's log.
      - alert: PocketIDSlow
        expr: >-
          histogram_quantile(0.95, sum by (operation, le) (rate(pocketid_operator_pocketid_api_request_duration_seconds_bucket{operation!="update_oidc_client"}[10m]))) > 2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: One in twenty requests {{ $labels.operation }} to Pocket-ID takes more than {{ $value | humanizeDuration }}.
          description: >-
            Look at the server and its database, and at the way to it. An update of a client may wait for the download of a logo and is not counted here.
      - alert: PocketIDDeletedElsewhere
        expr: sum by (kind) (increase(pocketid_operator_external_deletions_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: Somebody deleted objects of kind {{ $labels.kind }} at Pocket-ID that resources declare.
          description: >-
            They are made again, a client without a declared clientID under another id and in any case with another secret: applications must read
            their Secret again. Events of the resources say which (reasons ClientLost, DeletedElsewhere).
      - alert: PocketIDRotationFails
        expr: sum by (namespace, name, trigger) (increase(pocketid_operator_oidcclient_secret_rotations_total{result="error"}[30m])) > 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: The secret of client {{ $labels.namespace }}/{{ $labels.name }} cannot be made or stored ({{ $labels.trigger }}).
          description: >-
            The stored secret is kept as long as it works. moorage tree PocketIDOIDCClient {{ $labels.name }} -n {{ $labels.namespace }} has the cause:
            the server's refusal, or that of the API server for the Secret.
      - alert: PocketIDRotationOverdue
        expr: >-
          (time() - pocketid_operator_oidcclient_next_rotation_timestamp_seconds > 86400
          and on (namespace, name, instance) pocketid_operator_oidcclient_rotation_enabled == 1)
          unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The secret of client {{ $labels.namespace }}/{{ $labels.name }} should have been replaced {{ $value | humanizeDuration }} ago.
          description: >-
            Events with reason RotationDeferred say what it waits for: a window that opens rarely, or minSpacing with more clients than fit.
            Raise this rule's day when windows are further apart.
      - alert: PocketIDRotationWindowMissed
        expr: sum by (namespace, name) (increase(pocketid_operator_oidcclient_rotation_deferred_total{reason="window_missed"}[1h])) > 0
        labels: {severity: info}
        annotations:
          summary: Client {{ $labels.namespace }}/{{ $labels.name }} missed an opening of its window, so its secret waits for the next.
          description: >-
            The operator was down, or minSpacing used the whole opening up for others: make the window longer, or ask for a new secret now
            (annotation pocketid.internal/regenerate-client-secret).
      - alert: PocketIDRotationWindowUnreadable
        expr: sum by (namespace, name) (increase(pocketid_operator_oidcclient_rotation_deferred_total{reason="window_error"}[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: The rotation window of client {{ $labels.namespace }}/{{ $labels.name }} cannot be used, so its secret is never replaced.
          description: Ready has the sentence - cron, time zone, or closesAfter longer than the time between two openings. Mend spec.clientSecretRotation.window.
      - alert: PocketIDClientSecretsPileUp
        expr: pocketid_operator_oidcclient_secrets > 15 unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Client {{ $labels.namespace }}/{{ $labels.name }} holds {{ $value }} secrets; Pocket-ID refuses the twenty-first.
          description: >-
            With storeClientSecret false nobody deletes any: delete old ones at Pocket-ID. Otherwise clientSecretOverlap is long beside the times between
            rotations, or two secrets cannot be told apart and both stay.
      - alert: PocketIDClientCouldRequirePKCE
        expr: pocketid_operator_oidcclient_pkce_supported == 1 unless on (instance) leader_election_master_status == 0
        for: 24h
        labels: {severity: info}
        annotations:
          summary: Client {{ $labels.namespace }}/{{ $labels.name }} uses PKCE, and nothing requires it.
          description: Set spec.pkceEnabled, so that a request without it is refused.
  - name: moorage-delegation
    rules:
      - alert: MoorageDelegationDependencyDown
        expr: sum by (dependency) (rate(moorage_delegation_dependency_failures_total[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The delegation service cannot use {{ $labels.dependency }}.
          description: Run `moorage delegation check` on the node.
      - alert: MoorageDelegationAuditEventsLost
        expr: increase(moorage_delegation_audit_events_lost_total[15m]) > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: The delegation service could not write audit events.
          description: Check the free space and permissions of the audit directory.
      - alert: MoorageDelegationDiskAlmostFull
        expr: moorage_delegation_disk_free_bytes / moorage_delegation_disk_size_bytes < 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The volume of the delegation service's {{ $labels.volume }} has less than 15% free.
          description: >-
            The node stops issuing tokens shortly before it is full. Enlarge the volume, or set or lower
            audit_retention_days.
      - alert: MoorageDelegationAuditCopiesLost
        expr: increase(moorage_delegation_audit_copies_lost_total[15m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: The delegation service could not copy audit events to standard output.
          description: Check the log collector. The events are still in the audit directory.
      - alert: MoorageDelegationManyRefusals
        expr: increase(moorage_delegation_refusals_not_audited_total[15m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: A caller was refused so many changes that not all of them were audited.
          description: Find the caller with `moorage delegation audit --since 1h`.
      - alert: MoorageDelegationAssertionReplayed
        expr: increase(moorage_delegation_assertion_replays_total[15m]) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: A JWT-SVID was presented more than once.
          description: Check `moorage delegation audit` for a service that reuses its SVIDs, or for a stolen one.
      - alert: MoorageDelegationSlow
        expr: histogram_quantile(0.95, sum by (le) (rate(moorage_delegation_request_duration_seconds_bucket{operation="issue_token"}[5m]))) > 2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: More than 5% of token requests take over two seconds.
          description: Check the latency of Keystone, the store and the audit disk.

  - name: moorage-cinder
    rules:
      - alert: CinderBackendDown
        expr: moorage_cinder_backend_up == 0 unless on (instance) leader_election_master_status == 0
        for: 10m
        labels: {severity: critical}
        annotations:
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
          summary: Cinder backend {{ $labels.namespace }}/{{ $labels.backend }} has less than 10% of its capacity free.
          description: >-
            Volumes are thin-provisioned, so writes to existing volumes fail when the pool or export is full. Add capacity, or
            delete volumes and snapshots.
      - alert: CinderBackendDetachStuck
        expr: moorage_cinder_backend_detaching == 1 unless on (instance) leader_election_master_status == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Cinder backend {{ $labels.namespace }}/{{ $labels.backend }} has been detaching for 15 minutes.
          description: >-
            Run moorage status -n {{ $labels.namespace }} to see what it waits for. If the service-remove Job failed, fix the
            cause and delete the Job to retry.
      - alert: CinderDBSyncFailed
        expr: >-
          increase(cinder_operator_db_sync_total{result="failure"}[1h]) > 0
          or (cinder_operator_db_sync_total{result="failure"} unless cinder_operator_db_sync_total{result="failure"} offset 1h)
        labels: {severity: critical}
        annotations:
          summary: The database migration of Cinder {{ $labels.namespace }}/{{ $labels.cinder }} failed.
          description: >-
            Existing pods keep running, and the installation or upgrade waits. The DatabaseReady condition has the Job's last
            output (moorage tree Cinder {{ $labels.cinder }} -n {{ $labels.namespace }}).
      - alert: CinderDBPurgeFailed
        expr: cinder_operator_db_purge_failed == 1 unless on (instance) leader_election_master_status == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The last database purge of Cinder {{ $labels.namespace }}/{{ $labels.cinder }} failed.
          description: >-
            Rows of deleted resources accumulate. The DBPurgeReady condition has the Job's last output (moorage tree Cinder {{
            $labels.cinder }} -n {{ $labels.namespace }}).
      - alert: CinderStepRefused
        expr: sum by (sub_reconciler, condition_type) (increase(cinder_operator_reconcile_errors_total[30m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Step {{ $labels.sub_reconciler }} of a Cinder is refused ({{ $labels.condition_type }}).
          description: >-
            Run moorage status -A. With ForeignObject, rename or delete the object that has the same name. With WriteRefused,
            check quotas, admission policies and RBAC.
