outcome: Stalled
reason: DBSyncFailed
message: Job "keystone-db-sync" exists and is not owned by this resource. If nothing else needs it, first save a copy of it. Then delete it
