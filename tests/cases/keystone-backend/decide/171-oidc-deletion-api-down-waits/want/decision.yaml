Waiting:
  reason: Deleting
  message: waiting for the API of Keystone keystone to delete the federation objects. It will be retried
  after: 15.0
  keep: false
