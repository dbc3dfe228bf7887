outcome: Stalled
reason: ConfigError
message: 'spec.gateway: Forbidden: is not supported by this release; create the HTTPRoute yourself and set bootstrap.publicEndpoint'
