Waiting:
  reason: Deleting
  message: 'waiting until the Keystone Deployment no longer mounts keystone.corp.conf; Keystone keystone is not Ready: SecretsReady: Secret db does not
    exist. Deletion resumes once that is resolved'
  after: 15.0
  keep: false
