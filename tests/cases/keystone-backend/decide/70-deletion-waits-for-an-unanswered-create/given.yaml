metadata: {deletionTimestamp: '2026-01-01T00:00:00Z'}
mount: {carries: false, current: false}
domain: {deletionPolicy: Delete}
domainID: ''
lookup: {own: null, named: null}
stored:
- {type: DomainReady, status: 'False', reason: IdentityAPIError, message: '', observedGeneration: 1, lastTransitionTime: '2026-01-01T00:00:00Z'}
