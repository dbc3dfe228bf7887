conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'False'
  reason: ForeignFederationObject
  message: protocol openid of identity provider acme was not created by this backend; to take it over, annotate this backend with moorage.internal/adopt-federation-objects="true"
- type: MappingsReady
  status: 'False'
  reason: ForeignFederationObject
  message: protocol openid of identity provider acme was not created by this backend; to take it over, annotate this backend with moorage.internal/adopt-federation-objects="true"
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'FederationObjectsReady: ForeignFederationObject: protocol openid of identity provider acme was not created by this backend; to take it over,
    annotate this backend with moorage.internal/adopt-federation-objects="true"'
status:
  metadata: null
  serviceProvider: null
  samlSPMetadataSecretName: null
  applied:
    identityProviders:
    - name: acme
      mapping: acme-mapping
      protocols: []
      otherProtocols:
      - openid
    groups: []
  expiries: null
  nextExpiry: null
events:
- 'Warning ForeignFederationObject: protocol openid of identity provider acme was not created by this backend; to take it over, annotate this backend with
  moorage.internal/adopt-federation-objects="true"'
