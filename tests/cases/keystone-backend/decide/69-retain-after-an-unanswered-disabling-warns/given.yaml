metadata: {deletionTimestamp: '2026-01-01T00:00:00Z'}
mount: {carries: false, current: false}
stored:
- {type: Ready, status: 'False', reason: DomainDeleteFailed, message: '', observedGeneration: 1, lastTransitionTime: '2026-01-01T00:00:00Z'}
