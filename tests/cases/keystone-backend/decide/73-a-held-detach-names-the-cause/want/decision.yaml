Waiting:
  reason: Deleting
  message: 'waiting until the Keystone Deployment no longer mounts keystone.corp.conf; Keystone keystone is not Ready: SecretsReady: Secret db does not
    exist. It goes on by itself once that is over'
  after: 15.0
  keep: false
