outcome: Waiting
reason: DBSyncInProgress
message: Job "keystone-db-sync" from the previous run is terminating
after: 30
