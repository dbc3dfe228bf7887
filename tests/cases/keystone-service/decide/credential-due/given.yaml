keystone:
  metadata:
    name: keystone
  spec:
    image:
      repository: moorage/keystone
      tag: 30.0.0
    database:
      embedded: {}
    bootstrap:
      adminPasswordSecretRef:
        name: keystone-admin
world: settled
live:
- kind: Secret
  name: keystone-credential-keys
  merge:
    metadata:
      annotations:
        moorage.internal/rotated-at: '2026-10-01T00:00:00Z'
