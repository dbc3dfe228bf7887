conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'False'
  reason: ForeignFederationObject
  message: 'identity provider acme exists in domain theirs, and Keystone cannot move it: set another identityProviderName, or delete it if nobody uses it,
    which also deletes its users'
- type: MappingsReady
  status: 'False'
  reason: ForeignFederationObject
  message: 'identity provider acme exists in domain theirs, and Keystone cannot move it: set another identityProviderName, or delete it if nobody uses it,
    which also deletes its users'
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'FederationObjectsReady: ForeignFederationObject: identity provider acme exists in domain theirs, and Keystone cannot move it: set another identityProviderName,
    or delete it if nobody uses it, which also deletes its users'
status:
  metadata: null
  serviceProvider: null
  samlSPMetadataSecretName: null
  applied: null
  expiries: null
  nextExpiry: null
events:
- 'Warning ForeignFederationObject: identity provider acme exists in domain theirs, and Keystone cannot move it: set another identityProviderName, or delete
  it if nobody uses it, which also deletes its users'
