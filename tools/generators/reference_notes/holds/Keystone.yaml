# The manual's row for each check in src/moorage/keystone/service/holds.py.

lost_credential_keys:
  cause: [CredentialKeysLost]
  edit: The Secret `<name>-credential-keys` of a deployed Keystone is missing.
  why: New keys cannot read stored credentials, such as EC2 and TOTP secrets.
  proceed: >-
    Restore the Secret from a backup. No new pod can start until then, so do not restart Keystone. Forcing generates
    new keys.
lost_saml_key_pair:
  cause: [SAMLKeyPairLost]
  edit: The Secret with the generated SAML key pair is missing while a SAML backend is in use.
  why: With a new key pair, SAML logins can fail until you register the new metadata at the identity provider.
  proceed: Restore the Secret from a backup. Forcing generates a new key pair.
invalid_spec:
  cause: [ConfigError]
  edit: >-
    An invalid schedule, `database`, `gateway`, disruption budget or number of replicas was stored while the admission
    webhook was down.
  why: Moorage cannot build the Keystone's resources from it.
  proceed: Correct the field. You cannot force it.
unusable_configuration:
  cause: [ConfigError]
  edit: >-
    `extraConfig` has a value that Keystone cannot read, or the ConfigMap of `policyOverrides` is missing or invalid.
  why: Keystone would fail, or run without your policy.
  proceed: Correct the field or the ConfigMap. You cannot force it.
new_user_ids:
  cause: [UnsafeEdit]
  edit: >-
    `extraConfig` changes `[identity] driver`, `default_domain_id` or `domain_configurations_from_database`,
    `[identity_mapping]`, `[shadow_users] driver`, or an ID attribute in `[ldap]`.
  why: Users and groups would disappear or get new IDs, and lose their role assignments.
  proceed: Revert the edit, or force it.
lost_lines:
  cause: [UnsafeEdit]
  edit: >-
    The edit omits a rule of `policyOverrides` or of its ConfigMap, or an option of `extraConfig` that restricts access,
    such as `lockout_failure_attempts`.
  why: The default would apply, and it may allow more.
  proceed: Restore the line, write the rule or the default that you want, or force the edit. The rest of it rolls out.
endpoint_breaks_federation:
  cause: [PublicEndpointUnsupported]
  edit: The new `bootstrap.publicEndpoint` does not work for an OIDC or SAML backend that is in use.
  why: Nobody could log in through that backend.
  proceed: Correct the address, or delete the backend. You cannot force it.
lost_federation:
  cause: [UnsafeEdit]
  edit: The edit omits `federation.proxyImage` or `federation.trustedDashboards` while there is an OIDC or SAML backend.
  why: Nobody could log in through those backends, or to a dashboard.
  proceed: >-
    Restore the lines, delete those backends, or force the edit. To trust no dashboard, write `trustedDashboards: []`.
omitted_network_policy:
  cause: [UnsafeEdit]
  edit: The edit omits `networkPolicy`.
  why: Every pod could connect to Keystone.
  proceed: Restore the lines, or force the edit. The NetworkPolicy does not follow other edits while it is kept.
failed_database_trial:
  cause: [TrialFailed, UnsafeEdit, WaitingForDBCredentials, MissingCertificateRefs, ClusterNotReady]
  edit: >-
    Job `<name>-trial-database` cannot log in with the new `database` or its Secret, or the edit omits lines that secure
    the connection. A missing Secret, or a cluster that is not ready, holds the edit too.
  why: Keystone would lose its database, or connect to it less securely.
  proceed: >-
    Correct the settings or the server. The test is repeated, and the edit rolls out once it passes. You can force it
    unless a Secret or the cluster is unavailable.
failed_cache_trial:
  cause: [TrialFailed, CacheNotShared]
  edit: >-
    Job `<name>-trial-cache` cannot store a value in each server of the new `cache` or `extraConfig.cache`, or
    `cache.clusterRef` names a Memcached with several replicas.
  why: Keystone would lose its cache, or its workers would miss each other's revocations.
  proceed: >-
    Correct the settings or the servers, or force a failed test. Several replicas cannot be forced, so run one, or list
    each server in `cache.servers`.
failed_probes:
  cause: [PublicEndpointWrong, PublicEndpointUnreachable]
  edit: >-
    `bootstrap.publicEndpoint` changes from one public URL to another, and the operator does not get Keystone's version
    document there.
  why: The catalog would send clients to an address that does not work.
  proceed: Correct the address. If only the operator cannot reach it, force the edit.
existing_database:
  cause: [ExistingDatabase]
  edit: >-
    `database` names another server, and its database is empty, belongs to another cloud or differs from this Keystone's
    settings.
  why: Keystone would run without its data, or overwrite another cloud's.
  proceed: >-
    Revert the edit, or accept the findings with the annotation `adopt-database`. You can force it only if the
    administrator's password is the only difference.
unsupported_release:
  cause: [DowngradeNotSupported, UpgradePathInvalid]
  edit: "`image.tag` names an older release than the database has, or skips too many releases."
  why: That release cannot use the database's schema, or cannot run beside the old one during the upgrade.
  proceed: >-
    Set the tag back, or upgrade in steps. `force-rollout` does not apply, but the annotation
    `moorage.internal/force-image-tag` with the tag as its value does.
unusable_admin_password:
  cause: [AdminSecretInvalid]
  edit: The Secret in `bootstrap.adminPasswordSecretRef` is missing or has no usable password.
  why: There is no password to set, so the administrator keeps the previous one.
  proceed: Restore or correct the Secret. You cannot force it.
