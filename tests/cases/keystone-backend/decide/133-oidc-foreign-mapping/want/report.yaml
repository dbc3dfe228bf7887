conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'False'
  reason: ForeignFederationObject
  message: mapping acme-mapping was not created by this backend; to take it over, annotate this backend with moorage.internal/adopt-federation-objects="true"
- type: MappingsReady
  status: 'False'
  reason: ForeignFederationObject
  message: mapping acme-mapping was not created by this backend; to take it over, annotate this backend with moorage.internal/adopt-federation-objects="true"
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: sso.client is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'FederationObjectsReady: ForeignFederationObject: mapping acme-mapping was not created by this backend; to take it over, annotate this backend
    with moorage.internal/adopt-federation-objects="true"'
status:
  metadata: null
  serviceProvider: null
  samlSPMetadataSecretName: null
  applied: null
  expiries: null
  nextExpiry: null
events:
- 'Warning ForeignFederationObject: mapping acme-mapping was not created by this backend; to take it over, annotate this backend with moorage.internal/adopt-federation-objects="true"'
