outcome: Waiting
reason: DBSyncFailed
message: Job "keystone-db-sync" failed; see `kubectl logs -n openstack job/keystone-db-sync`. It will be retried within a minute
after: 30.0
