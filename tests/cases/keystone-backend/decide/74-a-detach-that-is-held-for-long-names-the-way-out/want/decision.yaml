Waiting:
  reason: Deleting
  message: 'waiting until the Keystone Deployment no longer mounts keystone.corp.conf; Keystone keystone is not Ready: SecretsReady: Secret db does not
    exist. It goes on by itself once that is over. To let go now, remove finalizer keystone.openstack.c5c3.io/identitybackend by hand: all stays in Keystone,
    and in its pods until they roll'
  after: 15.0
  keep: false
