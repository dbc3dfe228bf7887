keystone: {not_ready_message: 'SecretsReady: Secret db does not exist'}
metadata: {deletionTimestamp: '2026-01-01T00:00:00Z'}
leaving: 300
