Waiting:
  reason: WaitingForMappings
  message: the identity provider is enabled once MappingsReady is True
  after: 30.0
  keep: false
