outcome: Stalled
reason: DBSyncFailed
message: Job "keystone-db-sync" exists and is not owned by this resource; delete or rename it
