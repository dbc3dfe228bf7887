conditions:
- type: DomainReady
  status: 'False'
  reason: WaitingForKeystoneAPI
  message: the API of Keystone keystone is not up
- type: FederationObjectsReady
  status: 'False'
  reason: DomainNotReady
  message: 'DomainReady: WaitingForKeystoneAPI'
- type: MappingsReady
  status: 'False'
  reason: DomainNotReady
  message: 'DomainReady: WaitingForKeystoneAPI'
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: the provider's metadata has not been fetched yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: WaitingForKeystoneAPI: the API of Keystone keystone is not up'
status:
  metadata: null
  serviceProvider: null
  samlSPMetadataSecretName: keystone-saml-sp-metadata
  expiries: null
  nextExpiry: null
events: []
