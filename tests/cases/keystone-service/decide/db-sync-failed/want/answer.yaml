outcome: Waiting
reason: DBSyncFailed
message: Job "keystone-db-sync" failed; see `moorage logs job/keystone-db-sync -n openstack`. It will be retried within a minute
after: 30.0
