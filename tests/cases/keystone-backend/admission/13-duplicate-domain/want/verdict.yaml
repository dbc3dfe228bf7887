refusedBy: webhook
errors:
- 'spec.domain.name: Duplicate value: "CORP": domain name collides with backend immutable-backend of the same Keystone (letter case is ignored)'
warnings: []
