type: OIDC
metadata: {deletionTimestamp: '2026-01-01T00:00:00Z'}
objects: {providers: {acme: {enabled: false}}}
mount: {carries: false, current: false}
spec: {onDelete: Delete}
