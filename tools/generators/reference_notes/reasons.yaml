# Explanations for docs/reference/reasons.md. Add one only if no table of reasons in the manual has a row for the reason.
# Under each section's heading, a key lists the reasons that share an explanation. Links are relative to docs/reference.

Every kind:
  AllReady, Ready: The resource's declared settings are in effect.
  NotAllReady: Another condition is not met yet. Read the message, or run `moorage tree`.
  Paused: Moorage leaves this resource alone until you run `moorage resume`.
  ChangeHeldBack: A change is [held back](held-changes.md), and the previous settings stay in effect. Correct, revert or force it.
  ForeignObject: An object that Moorage needs to create already exists, and belongs to something else. Deleting it can lose data, so first take the [precaution for its kind](troubleshooting.md#name-conflicts).
  WriteRefused: The API server refused a write, for example because of a quota, a policy or RBAC. Follow its response in the message.
  StatusRecovered: The status was empty or older than [its copy](kubernetes.md#lost-statuses-and-secrets), which has replaced it. No action is needed.
  CRDOutdated: The installed CRD is older than the operator. Apply this release's `deploy/crds`.
  NotWorking: The resource is configured, but its health is Failing or is still being checked. Read `status.health`.
  DatabaseWritable: The database accepted a write.
  ChecksPass: Every health check passed.
  NotChecked: No health check can run in the resource's current state. Read its conditions.
  ProbePending: A check has no result yet. Wait for it.
  ProbeTimeout: A health check timed out. Check the server, and the operator's route to it.
  RemoteChildrenAbandoned: The target cluster stayed unavailable during a deletion. Its objects [remain there](../guides/target-clusters.md#delete-a-service), and may hold the only copy of its keys.

Causes of held changes:
  UnsafeEdit: The edit would give users or groups [new IDs](risky-edits.md#new-ids), or has [lost a line](risky-edits.md#lost-lines). Revert or force it.
  StrandsData: The edit would leave volumes or backups on their previous storage. [Revert or force it](cinder-operations.md#changes-of-the-storage).
  NotEmpty: A removed backend or backup target keeps running, because it has volumes or backups. [Empty it, or force the removal](cinder-operations.md#changes-of-the-storage).
  UnreadableOption: The service could not read [an option's value](extra-options.md#types). Correct it.
  UnusableSettings: Moorage [cannot build a configuration](held-changes.md#keystoneidentitybackend) from the settings. Follow the message.
  DirectoryRejects: New LDAP settings [failed their test](ldap-tests.md). Correct the fields that the message names.
  FirstBindRefused: The directory refuses a new backend's bind account. Correct its Secret.
  ProviderRejects: New OIDC or SAML settings [failed their test](provider-probes.md#the-test-of-an-edit). Correct the fields that the message names.
  TrialFailed: New settings or a new image failed their [test before rollout](held-changes.md#what-is-held). Correct or revert them.
  RemovalRejected: A [removal of access](held-changes.md#removals-of-access) in a held LDAP edit has failed its own test. Correct the fields that the message names.
  TestInconclusive: A test had [no clear result](held-changes.md#tests-before-a-rollout), and is repeated. Wait, or force the change.
  AdoptionDiffers: The manifest would change the access or user IDs of what it adopts. Make it match the cloud, or force the change.
  SuspectedTypo: An edit replaces a role assignment with one that [looks misspelt](held-changes.md#keystoneidentitybackend). Correct it, or force the change.
  MappingRejected: A mapping rule [names a missing object](providers.md#names-that-do-not-exist). Correct the name, or create the object.
  RemovesAssignments: Mapping schema 3.0 would remove users' roles. [Move them to groups, or force the switch](providers.md#switch-to-30).
  ExcludesAccounts: 'Reading the [flag for disabled accounts](ldap.md#disabled-accounts) would stop a service account or the last administrator. Enable or replace it, or force the change.'
  RevokesRoles: '[Owning all roles](ldap.md#own-all-roles) would revoke some. Declare them, or force the change.'
  PublicEndpointUnsupported: A Keystone's new `bootstrap.publicEndpoint` would not work for a single sign-on backend that is in use. Correct it.
  UpgradePaused: A service that worked before the upgrade now fails. Repair it, or revert `spec.image`.

Keystone and Cinder:
  SecretsAvailable, CredentialsAvailable: The required Secrets exist and are usable.
  WaitingForDBCredentials, WaitingForAdminCredentials, AdminSecretInvalid, WaitingForMessagingCredentials, WaitingForServiceUserCredentials: The Secret of the database, administrator, broker or service user is missing or unusable. Create or correct it.
  ConfigError: Moorage cannot safely build a configuration from the spec. Correct the field that the message names.
  SecretStoreNotReady: The [secret store](other-operators.md#secret-store) is missing or not ready. Check its status.
  CRDNotInstalled, GatewayAPINotInstalled, VPANotInstalled: A field needs [another operator or API](other-operators.md). Install that, or remove the field.
  NetworkPolicyReady: The NetworkPolicy is up to date.
  NetworkPolicyNotRequired, TrustFlushNotRequired, BootstrapNotRequired, BackupNotRequired: The spec does not ask for this feature.
  DatabaseSynced: The database's schema matches the release.
  DBSyncInProgress: A Job is checking the database or updating its schema. Wait for it.
  DBSyncFailed: The Job that checks the database or updates its schema failed. Read its output in the message, and fix the account, server or release.
  ExistingDatabase: Starting on this database would overwrite or lose data, so Moorage has written nothing to it. Read the report in the message before you consent to its adoption.
  ExpandInProgress: An upgrade is preparing the schema for the new release. Wait for it.
  UpgradeRollingUpdate: An upgrade is replacing the pods. Wait for it.
  ContractInProgress: An upgrade is removing the parts of the schema that only the old release needs. Wait for it.
  ExpandFailed, ContractFailed, MigrateFailed: A database Job of an upgrade failed. Read its log, and fix the cause.
  DowngradeNotSupported: The declared release is older than the database. Declare the installed release again.
  UpgradePathInvalid: The declared release cannot be reached in one upgrade. Upgrade through the releases in between.
  ClusterNotReady: The database, cache or broker that a `clusterRef` names is missing or not ready. Check its status.
  CacheNotShared: The Memcached has several replicas, so Keystone's workers would miss revocations. [Run one, or list the servers](other-operators.md#cache-and-broker).
  WaitingForDatabase: mariadb-operator is still preparing the database or the account, a deleted service of the same name still has them, or an upgrade waits for a move to another server. The message says which.
  TestingConnection: New settings are in their [test before rollout](held-changes.md#what-is-held). Wait for it.
  DeploymentReady: The API pods run the current configuration.
  WaitingForDeployment: The API pods are not all updated and ready. On an identity backend, it means that you must export its files and run the deployment tool.
  BootstrapComplete: The bootstrap Job has registered the service's user and endpoints in Keystone.
  BootstrapInProgress: The bootstrap Job is running. Wait for it.
  BootstrapFailed: The bootstrap Job failed. Read its log, and fix the cause.
  APIHealthy, PublicEndpointResponds: The API responds at the address that was checked.
  Authenticated, RequestServed: An authenticated request succeeded.
  APIUnhealthy, HealthCheckFailed: A request to the API failed. Read the message and the API's log.
  EndpointNotReady: The Service's name does not resolve yet, or Keystone has no administrator yet. Wait for the rollout and the bootstrap.
  HealthCheckTimeout, ConnectionFailed: The operator gets no response from the API. Check the pods and any NetworkPolicy.
  AllBackendsProjected: Every backend's settings are in the service's configuration.
  WaitingForBackends: A backend is not in the service's configuration yet. Read the status of the backend that the message names.
  IdentityBackendsNotRequired, NoBackends, NoVolumeServices: No backend is attached or running.
  ConfigProjected: The backend's settings have been delivered to its service.
  ExternallyManaged: Database connections use the certificates that you supplied.
  CertificateIssued: cert-manager has issued the client certificate for the database.
  CertificatePending: cert-manager has not issued the [client certificate](other-operators.md#database-tls) yet. Check the Certificate and its issuer.
  MissingCertificateRefs: A Secret of [`database.tls`](other-operators.md#database-tls) is missing or lacks a key. Create or correct it.
  CacheAvailable, MessagingAvailable: The cache or broker is ready.
  HTTPRouteAccepted: The Gateway has accepted the route.
  HTTPRouteNotAccepted: The Gateway has not accepted the route. Check the HTTPRoute's status and the Gateway's listeners.
  PathNotSupported: The API cannot be served under [`gateway.path`](other-operators.md#gateway). Remove that field.
  HPAReady, VPAReady: The autoscaler is configured.
  HPANotScaling, VPAUnsupported: The [autoscaler](other-operators.md#autoscaling) reports that it cannot do its work. Check its status.
  ExtraConfigHealthy, NoOwnedKeysOverridden: '`extraConfig` overrides no option that Moorage manages.'
  OwnedKeyOverridden, OwnedKeysOverridden, ExtraConfigOwnedKeyOverride: '`extraConfig` sets an option that Moorage [manages](reserved-options.md) or refuses. Remove it, and use its field if it has one.'
  OldPolicy: Any role on a project may change its volumes. [Turn on the policy by role](cinder-setup.md#roles).
  InvalidPolicyRule: The service cannot parse a rule of `policyOverrides` or its ConfigMap, and refuses that operation to everyone. [Correct the rule](extra-options.md#policy-rules).
  UnknownOption: This Keystone [does not know](extra-options.md#names) an option in `extraConfig`. Correct its name.

Keystone:
  GeneratingKeys: Moorage is creating Keystone's keys. Wait for it.
  FernetKeysAvailable, CredentialKeysAvailable: The keys exist and are valid.
  FernetKeysRotated, CredentialKeysRotated: Moorage has rotated the keys.
  FernetKeysInvalid, CredentialKeysInvalid: The key Secret has unusable content. Correct it, or restore it from a backup.
  FernetKeysLost: The Secret with the token keys was lost, so earlier tokens are invalid. Restore it, or have users log in again.
  CredentialKeysLost: The Secret with the keys that encrypt stored credentials is missing. [Restore it](../guides/keystone-maintenance.md#restore-keys), or force the hold to get new keys.
  MigratingCredentials: A Job is encrypting the stored credentials again before a key rotation. Wait for it.
  CredentialMigrationFailed: The Job that encrypts the stored credentials again failed, so their keys do not rotate. Read its log.
  TrustFlushReady: The CronJob that purges old trusts is configured.
  KeysBackedUp: The secret store has a copy of the keys.
  PushSecretNotSynced: External Secrets has not written the keys or [the password](other-operators.md#password-rotation) to the store. Check the PushSecret's status.
  PasswordRotationConfigured: Rotation of the administrator's password is set up. The message says if it is suspended.
  PasswordRotationPending: The administrator's new password is in the secret store, and the old one is still valid. Wait for the ExternalSecret to refresh.
  PasswordNotRotated: The administrator's new password has not returned from the store after two hours, so the old one is still valid. Check [the ExternalSecret](other-operators.md#password-rotation).
  PasswordNotRotatable: The password's Secret is missing, is immutable or belongs to another object. Correct that, or turn rotation off.
  AdminPasswordRotated: Moorage has generated a new password for the administrator.
  IdentityBackendSkipped: Moorage cannot build a backend's configuration. Fix the cause in the message. Other backends are not affected.
  FederationProxyImageMissing: An OIDC or SAML backend needs the proxy. Set the Keystone's `spec.federation.proxyImage`.
  FederationMetadataStale: A provider's metadata could not be fetched, so logins use the last good document. Read the operator's log.
  SAMLEntityIDChanged: Keystone's SAML entity ID has changed. Register its new metadata at the provider.
  SAMLKeyPairSwitched: The staged SAML key pair is now in use.
  SAMLKeyPairLost: The SAML key pair is missing. Restore its Secret. If you force the hold instead, register the new metadata at the provider.
  OIDCPassphraseLost: The session passphrase was missing, so Moorage generated another. OIDC users must sign in again.

Progress and events of identity backends:
  DomainProvisioned: The backend's domain exists in Keystone.
  DomainAdopted: The backend uses a domain that already existed.
  DomainCreated, DomainUpdated, DomainDeleted, IdentityProviderCreated, IdentityProviderUpdated, IdentityProviderEnabled, MappingCreated, MappingUpdated, ProtocolCreated, ProtocolUpdated: Moorage made this change in Keystone.
  DomainRetained: The backend was deleted, and its domain stays in Keystone. The message says why.
  DomainLeftDisabled: The domain stays in Keystone, but may be disabled. The event has the command that enables it.
  DomainConfigWritten, DomainConfigDeleted: Moorage made this change to the domain's LDAP settings in Keystone's database.
  DomainFileRetained: The deleted backend's file may still be installed, so its users can log in. [Remove it](export.md#removed-directories).
  FederationObjectsProvisioned: The identity provider and its protocol exist in Keystone.
  FederationObjectsDeleted: Moorage has removed the backend's single sign-on objects from Keystone.
  Adopting: Moorage is recording the existing settings before it changes them. Wait for it.
  AdoptedProviderDisabled: Someone disabled the identity provider in Keystone, and Moorage does not enable it. Follow the message.
  IdentityProviderNotFound: The adopted provider was deleted in Keystone. Create it there again, or [recreate the backend](troubleshooting.md#recreate-a-resource).
  IdentityProviderRetained: The backend was deleted. Its identity provider and users [stay in Keystone, without access](federation.md#deletion).
  FederatedUsersChanged: The provider's users [lost their access](federation.md#deletion) with their backend, or regained it at its return. A warning names what Keystone refused.
  IdentityProviderReleased, Released: The login settings stay in Keystone, and Moorage no longer manages them.
  ReleaseFailed: Moorage could not release or restore a deleted backend's objects. Fix the error in the message.
  MappingsApplied: The mapping rules, groups and roles are in effect.
  MappingCaution: A mapping rule may not do what you intend. Read the message, and try the rule with `moorage mapping test`.
  MappingRetained: A mapping stays in Keystone, because something else uses it. The message names its user.
  FederationGroupCreated: Moorage has created a group of `spec.groups`.
  FederationGroupReleased: A group is no longer declared. It stays in Keystone, without the roles that this backend gave it.
  AssigningRoles: Moorage is about to grant the declared roles. Wait for it.
  RolesGranted: Moorage has granted declared roles.
  RoleRevoked: Moorage has revoked a role. The event is a warning if [someone else assigned it](ldap.md#own-all-roles).
  RoleRetained: A role that you removed stays, because Moorage never adopted it. Revoke it yourself, or declare it again. Or a user of a deleted provider [keeps a role](federation.md#users-who-stay).
  UserRolesFound: Some users have direct roles, which Moorage [never revokes](ldap.md#own-all-roles). Review them.
  AccessReduced: An LDAP edit rolled out, and [some users lost access](ldap-tests.md#who-keeps-access). Revert it if you did not intend that.
  AccessWidened: An LDAP edit rolled out, and [some users gained access](ldap-tests.md#who-keeps-access). Revert it if you did not intend that.
  DirectoryProbeFailed: The directory failed its [health check](ldap.md#health-checks). Look up the reason that starts the message.
  KeystoneVulnerable: This release of Keystone has [a flaw that affects the backend](extra-options.md#vulnerable-keystone-releases). Upgrade Keystone.
  Connected, UserFound: Keystone can use the directory.
  MemberFound: Keystone has found a member of a group in `spec.groups`.
  ClientAccepted, ProviderResponds: An endpoint of the provider passed [its check](provider-probes.md).

Cinder:
  WaitingForDelegationCA: The Secret in `spec.delegation.caBundleSecretRef` is missing or has no PEM certificate. Create or correct it.
  TestingImage: A Job is testing the new image before the rollout. Wait for it.
  UpgradeStarted, UpgradeComplete: An upgrade has begun or finished. The message names the release.
  MigrateInProgress: An upgrade is migrating the data in the database. Wait for it.
  UpgradeRestarting: An upgrade is restarting the services, so that they use the new release's RPC versions. Wait for it.
  ImageReleaseMismatch: The image's tag and `spec.openStackRelease` name different releases. Make them match.
  VersionParseError: A release name cannot be compared. Write it as `YYYY.1` or `YYYY.2`.
  UpgradeTargetChanged: '`spec.openStackRelease` changed during an upgrade. Set it back, and let that upgrade finish.'
  APIUp: At least one API pod is ready.
  SchedulerReady, SchedulerUp: The scheduler runs, and is connected to the broker.
  WaitingForScheduler: The scheduler's pods are not ready. If this lasts, check that they can log in to the broker.
  VolumeServicesReady: Every backend's volume service is up.
  VolumeServiceUp: At least one backend's volume service is up.
  VolumeTypesApplied: Cinder has the backend's declared volume types.
  WaitingForVolumeServices: A volume service is starting, or its restart waits for moves. Read the status of the backend that the message names.
  ServiceUp: The service reaches its storage and sends heartbeats.
  ServiceNotUp: The backend is configured, but its volume service is not up. Read the condition `ServiceUp`.
  ServiceRemoveInProgress: A Job is [removing a deleted backend's service](cinder-operations.md#detaching). Wait for it.
  ServiceRemoveJobFailed: A deleted backend's service could not be removed. See [Detaching](cinder-operations.md#detaching).
  ServiceRemoved: A deleted backend's service is no longer registered in Cinder.
  ServiceRemoveSkipped: The backend was [deleted without its clean-up Job](cinder-operations.md#detaching), so its service stays registered.
  CredentialsNotRequired: An NFS export needs no credentials.
  BackupReady: The backup service is running.
  WaitingForBackup: The backup service is starting, or its Secret is unusable. Follow the message.
  BackupServiceDown: The backup service is not up. Read the Cinder's condition `BackupReady`.
  MultipleBackupBackends: A Cinder can have only one backup target. Remove one of them.
  DBPurgeScheduled: The CronJob that purges deleted rows is configured.
  DBPurgeSuspended: '`spec.dbPurge.suspend` has stopped the purge of deleted rows.'
  DBPurgeJobFailed: The last purge failed. Read its Job's log. The next successful run clears this.
  MigrationDisabled: Volumes cannot move between the backends. List their types in `spec.volume.migrateTo`, or set it to `[]` if volumes never move.
  MemoryLimitTooLow: Backups do not fit [the memory limit](cinder-operations.md#memory). Raise it.

Progress and events of Pocket-ID and delegation:
  ServerAttached, ServerDeployed, ServerResponds: Pocket-ID responds, and accepts the API key.
  ServerUpgraded: Another version of Pocket-ID is now running.
  EncryptionKeyHeld: Moorage has stored the server's encryption key. Back up the Secret that the event names.
  APIKeyReplaced: The instance's Secret had no usable API key, so Moorage generated another.
  ObjectsLeft: The instance was deleted, so Moorage can no longer delete the listed objects from the server. Delete them there yourself.
  MissingScopes: The instance's API key or client cannot change users, groups or APIs. Give it the listed scopes if you declare such objects.
  IssuerMismatch: The server's issuer differs from the one in the clients' Secrets, so applications reject its tokens. Make `external.url` match it.
  AwaitingFirstUser: The deployed server has no user, so its first visitor would become administrator. [Declare one](../guides/pocketid-instance.md#create-an-administrator).
  NamespacesNotListed: Other namespaces use the instance or API without [being listed](pocketid.md#share-an-instance), and keep working. Add the line in the message to the manifest.
  InstanceFailing: The resource's PocketIDInstance is failing. Read that instance's status.
  Reconciled: The object in Pocket-ID matches the manifest.
  UserCreated, UserUpdated, UserDeleted, GroupCreated, GroupUpdated, GroupDeleted, APICreated, APIUpdated, APIDeleted: Moorage made this change in Pocket-ID.
  ClientCreated, ClientUpdated, ClientDeleted: Moorage made this change to the client in Pocket-ID or in the delegation service.
  UserAdopted, GroupAdopted, APIAdopted, ClientAdopted: The object already existed on the server, and this resource now manages it.
  KeyWithoutScopes: An API key may have all of its user's rights. [Declare its scopes](pocketid.md#a-users-api-keys).
  APIKeyDeleted: Moorage has deleted one of the user's API keys.
  Retained: The resource was deleted, and its object stays in Pocket-ID.
  LeftBehind: An object or API key remains on a server where Moorage no longer manages it. Delete it there if you do not need it.
  DeletedElsewhere: Someone deleted the object in Pocket-ID, so Moorage creates it again. To remove it for good, delete the resource.
  ClientLost: Someone deleted the client in Pocket-ID, so Moorage creates it again. Restart applications that read their Secret only at startup.
  AccessGranted, AccessRevoked: Moorage has changed a client's access to an API.
  ClientOpened: No group restricts the client any more, so [every user may log in](pocketid.md#changes-of-access). Add a group if you did not intend that.
  ClientMoved: The client has [moved to another instance](pocketid.md#move-to-another-instance), and was deleted on the old one.
  GroupsUpdated: Moorage has changed the groups that may use the client.
  SecretCreated, SecretRotated: Moorage has stored a new client secret in the Secret.
  SecretPushed: Moorage has sent the client secret that you declared to Pocket-ID.
  SecretRetired: Moorage has deleted client secrets in Pocket-ID. The message says why.
  SecretDeleted: Moorage has deleted a Kubernetes Secret that the client no longer needs.
  RotationDeferred: A rotation is due, but [has to wait](pocketid.md#deferred-rotations).
  RequestIgnored: An annotation has no effect on this client. The message says why.
  MetadataRefreshed: Pocket-ID has fetched the client's metadata document again.
  LogoRefused: Pocket-ID refused a logo's URL, which Moorage does not try again for a day. Correct the URL.
  LogoDeleted: Moorage has removed a logo of the client.
  ScimProviderCreated, ScimProviderUpdated, ScimProviderDeleted: Moorage made this change to the client's SCIM provider.
  ClientLeftOpen: "`allowedUserGroups: []` opened the client under release 0.9 or earlier, and it stays open. Replace the line with `allowAllUsers: true` or `false`."
  InsecureCallbackURL: Pocket-ID 3 refuses a login that returns to a plain `http` URL outside loopback. Use `https`, or allow such URLs on the server.
  NoCallbackURL: The new client has no callback URL. Set `callbackUrls`.
  Registered: The client in the delegation service matches the manifest.
  ServiceResponds: The delegation service is ready.
  ClientRecreated: The client was deleted in the delegation service, so Moorage registered a new one. Users must create new grants.
