Failed:
  reason: FederationTeardownFailed
  message: 'DELETE /OS-FEDERATION/identity_providers/acme: Keystone answered 500. It will be retried'
  keep: false
