Waiting:
  reason: WaitingForConfigProjection
  message: the identity provider is enabled once ConfigProjected is True
  after: 15.0
  keep: false
