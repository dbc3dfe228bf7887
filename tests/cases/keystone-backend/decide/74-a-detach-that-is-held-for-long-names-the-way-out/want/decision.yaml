Waiting:
  reason: Deleting
  message: 'waiting until the Keystone Deployment no longer mounts keystone.corp.conf; Keystone keystone is not Ready: SecretsReady: Secret db does not
    exist. Deletion resumes once that is resolved. To finish now, remove finalizer keystone.openstack.c5c3.io/identitybackend by hand: the objects stay
    in Keystone, and the files in its pods until they restart'
  after: 15.0
  keep: false
